//! Adds waits for eventual consistency on real DynamoDB. Item programs (random sequences of item
//! and table operations) expect every read to be current.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use lookback_client::{RawAnswer, Request, Target, Unreachable};

/// The time within which a write usually reaches replicas and global indexes. DynamoDB does not guarantee it.
const PROPAGATION: Duration = Duration::from_secs(1);
/// The factor by which waits are lengthened. It extends polling for an ACTIVE table from about a minute to half an
/// hour, which a new index may need.
const POLL_FACTOR: u32 = 25;

/// Wraps the target of one item program: delays an eventually consistent read that follows a write,
/// and lengthens waits.
#[non_exhaustive]
pub struct PropagationDelayTarget {
    inner: Arc<dyn Target>,
    has_recent_write: AtomicBool,
}

impl PropagationDelayTarget {
    /// Wraps `inner`, which is assumed to have no recent write.
    pub fn new(inner: Arc<dyn Target>) -> Self {
        Self { inner, has_recent_write: AtomicBool::new(false) }
    }
}

impl lookback_client::wrapper::Wrapper for PropagationDelayTarget {
    fn inner(&self) -> &dyn Target {
        self.inner.as_ref()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            let operation = request.operation.name();
            let is_read = ["Get", "Query", "Scan", "List", "Describe"].iter().any(|it| operation.contains(it));
            // BatchGetItem sets ConsistentRead for each table separately, so it is treated as eventually consistent.
            let is_consistent = operation != "BatchGetItem"
                && String::from_utf8_lossy(&request.body).contains(r#""ConsistentRead":true"#);
            if is_read && !is_consistent && self.has_recent_write.swap(false, Ordering::Relaxed) {
                self.inner.wait(PROPAGATION).await?;
            }
            let answer = self.inner.call(request).await?;
            self.has_recent_write.fetch_or(!is_read && answer.status == 200, Ordering::Relaxed);
            Ok(answer)
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        self.inner.wait(time * POLL_FACTOR)
    }
}

lookback_client::target_from_wrapper!(PropagationDelayTarget);

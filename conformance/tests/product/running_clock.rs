//! The model with a clock that runs by itself, in the paused time of the test's runtime.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use lookback_client::{Need, RawAnswer, Request, Target, Unreachable};
use lookback_in_process::model::Model;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use crate::hooks::modified_target::{Hooks, ModifiedTarget};

/// What the model adds to its clock for each call.
const CALL_TIME: Duration = Duration::from_millis(1);

struct RunningClock {
    is_movable: bool,
    /// What a call takes. A load sends no more calls than fit.
    latency: Duration,
    /// The time of the runtime up to which the model's clock has followed.
    followed: Mutex<Instant>,
}

/// A service whose clock can also be moved, like that of `lookback serve`.
pub fn movable(model: Model) -> ModifiedTarget {
    RunningClock::around(model, true, 2 * CALL_TIME)
}

/// A service on which every wait takes its time, like DynamoDB.
pub fn real(model: Model) -> ModifiedTarget {
    let mut service = RunningClock::around(model, false, Duration::from_millis(100));
    service.description.movable_clock = false;
    service.description.lacks.insert(Need::MovableClock);
    service
}

impl RunningClock {
    fn around(model: Model, is_movable: bool, latency: Duration) -> ModifiedTarget {
        let clock = Self { is_movable, latency, followed: Instant::now().into() };
        ModifiedTarget::with_hooks(Arc::new(model), Arc::new(clock))
    }
}

/// Advances the model's clock by the time that has passed, and that it has not added by itself.
async fn catch_up(inner: &dyn Target, followed: &mut Instant) -> Result<(), Unreachable> {
    let passed = followed.elapsed();
    *followed += passed;
    inner.wait(passed).await
}

#[async_trait]
impl Hooks for RunningClock {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        sleep(self.latency - CALL_TIME).await;
        // Calls take turns, or their times would add up and put the model's clock ahead.
        let mut followed = self.followed.lock().await;
        sleep(CALL_TIME).await;
        *followed += CALL_TIME;
        catch_up(inner, &mut followed).await?;
        inner.call(request).await
    }

    async fn wait(&self, inner: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        match self.is_movable {
            true => inner.wait(time).await?,
            false => sleep(time).await,
        }
        catch_up(inner, &mut *self.followed.lock().await).await
    }

    async fn now(&self, inner: &dyn Target) -> Result<f64, Unreachable> {
        catch_up(inner, &mut *self.followed.lock().await).await?;
        inner.now().await
    }
}

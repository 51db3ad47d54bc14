//! Makes the SDK's random numbers deterministic.

use std::sync::Arc;

use aws_sdk_dynamodb::config::interceptors::BeforeSerializationInterceptorContextRef;
use aws_sdk_dynamodb::config::{ConfigBag, Intercept};
use aws_smithy_runtime_api::box_error::BoxError;

use crate::backend::Backend;

/// Seeds the SDK's generator at the start of each operation, before it generates an idempotency token.
#[derive(Debug)]
pub(crate) struct SeedSdkRng(pub Arc<Backend>);

impl Intercept for SeedSdkRng {
    fn name(&self) -> &'static str {
        "SeedSdkRng"
    }

    fn read_before_execution(
        &self,
        _context: &BeforeSerializationInterceptorContextRef<'_>,
        _config: &mut ConfigBag,
    ) -> Result<(), BoxError> {
        self.0.seed_sdk_rng();
        Ok(())
    }
}

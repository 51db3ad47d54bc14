//! Released names that have been replaced. They stay so that existing programs compile.

use lookback_formats::Md5;

use crate::storage::{Store, StoreError, Upload};

/// The former name of [`crate::storage`].
pub mod s3 {
    pub use crate::storage::*;
    #[allow(deprecated)]
    pub use office::{Office, is_due, work_off};
    pub use place::Place;
    pub use refusal::Refusal;

    /// Use [`crate::storage`].
    pub mod office {
        pub use crate::storage::ModelHandle as Office;
        use crate::storage::{self, ModelHandle, Store};

        /// The former name of [`storage::has_due_transfers`].
        #[deprecated(note = "use `storage::has_due_transfers`")]
        pub fn is_due(model: &impl ModelHandle) -> bool {
            storage::has_due_transfers(model)
        }

        /// The former name of [`storage::run_due_transfers`].
        #[deprecated(note = "use `storage::run_due_transfers`")]
        pub fn work_off(model: &impl ModelHandle, store: &Store, runtime: &tokio::runtime::Handle) {
            storage::run_due_transfers(model, store, runtime);
        }
    }

    /// Use [`crate::storage::Location`].
    pub mod place {
        pub use crate::storage::Location as Place;
    }

    /// Use [`crate::storage::StoreError`].
    pub mod refusal {
        pub use crate::storage::StoreError as Refusal;
    }
}

/// The former name of [`crate::server::s3_api`].
pub mod server_s3 {
    /// The former name of [`crate::server::s3_api::S3Api`].
    #[deprecated(note = "use `s3_api::S3Api`")]
    pub type Front = crate::server::s3_api::S3Api;

    /// Use [`crate::server::s3_api::request`].
    pub mod request {
        pub use crate::server::s3_api::request::*;

        /// The former name of [`strip_signature`].
        #[deprecated(note = "use `strip_signature`")]
        pub fn plain(
            request: axum::extract::Request,
        ) -> Result<axum::http::Request<s3s::Body>, String> {
            strip_signature(request)
        }
    }
}

impl Store {
    /// The former name of [`Store::complete_upload`].
    #[deprecated(note = "use `complete_upload`")]
    pub async fn uploaded(
        &self,
        bucket: &str,
        key: &str,
        upload: Upload,
        etag: impl FnOnce(Md5) -> String,
    ) -> Result<String, StoreError> {
        self.complete_upload(bucket, key, upload, etag).await
    }
}

impl Upload {
    /// The former name of [`Upload::abort`].
    #[deprecated(note = "use `abort`")]
    pub async fn give_up(self) {
        self.abort().await;
    }
}

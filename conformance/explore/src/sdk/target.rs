//! Checks that the AWS SDK can parse a service's responses, by replaying each one to an SDK call of the same operation.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use aws_sdk_dynamodb::config::retry::RetryConfig;
use aws_sdk_dynamodb::config::{BehaviorVersion, Credentials, Region};
use aws_sdk_dynamodb::error::ProvideErrorMetadata;
use aws_sdk_dynamodb::{Client, Config};
use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use futures::future::BoxFuture;
use lookback_runner::target::buckets::Buckets;
use lookback_runner::target::{Description, RawAnswer, Request, Target, Unreachable};

use super::SdkCheck;
use crate::campaign::TargetFactory;

tokio::task_local! {
    /// The service's response, which `ReplayConnector` hands to the SDK.
    static ANSWER: RawAnswer;
}

pub(super) fn wrap(inner: TargetFactory, check: SdkCheck) -> TargetFactory {
    // The connector opens no connection, so the address and the keys are never used.
    let config = Config::builder()
        .behavior_version(BehaviorVersion::latest())
        .endpoint_url("http://127.0.0.1")
        .region(Region::new("us-east-1"))
        .credentials_provider(Credentials::new("dummy", "dummy", None, None, "lookback"))
        .retry_config(RetryConfig::disabled())
        .http_client(http_client_fn(|_, _| {
            SharedHttpConnector::new(ReplayConnector)
        }));
    let client = Client::from_conf(config.build());
    Arc::new(move || {
        Arc::new(SdkParsingTarget {
            inner: inner(),
            client: client.clone(),
            check: check.clone(),
        })
    })
}

/// An HTTP connector that returns the answer in `ANSWER` instead of sending the request.
#[derive(Debug)]
struct ReplayConnector;

impl HttpConnector for ReplayConnector {
    fn call(&self, _: HttpRequest) -> HttpConnectorFuture {
        let response = || {
            let answer = ANSWER.try_get()?;
            let mut response = HttpResponse::new(answer.status.try_into()?, answer.body.into());
            for (name, value) in answer.headers {
                response.headers_mut().try_append(name, value)?;
            }
            Ok(response)
        };
        HttpConnectorFuture::ready(response().map_err(|error| ConnectorError::other(error, None)))
    }
}

/// A target that forwards each call and has the SDK parse the answer.
struct SdkParsingTarget {
    inner: Arc<dyn Target>,
    client: Client,
    check: SdkCheck,
}

/// Has the SDK parse the response in `ANSWER`. Returns the SDK's error if it yields neither an output nor a service error
/// code.
async fn sdk_parse_error(client: &Client, operation: &str) -> Option<String> {
    // The SDK resolves an endpoint only if the request names its resource.
    macro_rules! dispatch {
        ($($name:ident $method:ident $($required:ident)?),* $(,)?) => {
            match operation {
                $(stringify!($name) => {
                    let error = Box::pin(client.$method()$(.$required("unused"))?.send()).await.err()?;
                    error.code().is_none().then(|| lookback_command::chain(&error))
                })*
                _ => Some("the check does not cover this operation".to_owned()),
            }
        };
    }
    dispatch! {
        BatchGetItem batch_get_item,
        BatchWriteItem batch_write_item,
        CreateBackup create_backup table_name,
        CreateTable create_table table_name,
        DeleteBackup delete_backup backup_arn,
        DeleteItem delete_item table_name,
        DeleteTable delete_table table_name,
        DescribeBackup describe_backup backup_arn,
        DescribeContinuousBackups describe_continuous_backups table_name,
        DescribeExport describe_export export_arn,
        DescribeImport describe_import import_arn,
        DescribeTable describe_table table_name,
        ExportTableToPointInTime export_table_to_point_in_time table_arn,
        GetItem get_item table_name,
        ImportTable import_table,
        ListBackups list_backups,
        ListExports list_exports,
        ListImports list_imports,
        ListTables list_tables,
        PutItem put_item table_name,
        Query query table_name,
        RestoreTableFromBackup restore_table_from_backup target_table_name,
        RestoreTableToPointInTime restore_table_to_point_in_time target_table_name,
        Scan scan table_name,
        TransactGetItems transact_get_items,
        TransactWriteItems transact_write_items,
        UpdateContinuousBackups update_continuous_backups table_name,
        UpdateItem update_item table_name,
        UpdateTable update_table table_name,
        UpdateTimeToLive update_time_to_live table_name,
    }
}

impl Target for SdkParsingTarget {
    fn describe(&self) -> &Description {
        self.inner.describe()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            let answer = self.inner.call(request).await?;
            // The SDK retries a server error whatever its body is.
            if answer.status < 500
                && let Some(error) = ANSWER
                    .scope(
                        answer.clone(),
                        sdk_parse_error(&self.client, &request.operation),
                    )
                    .await
            {
                let mut errors = self.check.0.lock().unwrap_or_else(PoisonError::into_inner);
                let body = String::from_utf8_lossy(&answer.body);
                errors
                    .entry(request.operation.clone())
                    .or_insert_with(|| format!("{error}: {body}"));
            }
            Ok(answer)
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        self.inner.wait(time)
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        self.inner.now()
    }

    fn buckets(&self) -> Option<&dyn Buckets> {
        self.inner.buckets()
    }
}

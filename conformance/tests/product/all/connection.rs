//! Commands apply the shared connection options alike.

use lookback_reference_server::server::{Config, Server};

use crate::program::lookback;

#[tokio::test(flavor = "multi_thread")]
async fn every_command_passes_the_s3_endpoint_to_the_client() {
    let server = Server::start(Config::default()).await.unwrap();
    let url = server.url();
    for command in ["check", "soak", "sweep"] {
        // The option parser accepts this URL; only the S3 client rejects its port.
        let output = lookback(&[
            command,
            "--endpoint",
            &url,
            "--s3-endpoint",
            "http://127.0.0.1:99999",
        ]);
        assert_eq!(output.status, Some(2), "{command}");
        assert!(
            output.err.contains("--s3-endpoint: http://127.0.0.1:99999"),
            "{command}: {}",
            output.err
        );
    }
}

//! Commands for packagers: shell completions, the manual page and a health check.

use clap::CommandFactory;
use clap_complete::Shell;
use lookback_client::http::HttpClient;
use lookback_command::{CommandError, print};

use super::args::{Cli, HealthArgs};

/// Prints the completions of a shell.
pub fn completions(shell: Shell) {
    let mut text = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "lookback", &mut text);
    print(&String::from_utf8_lossy(&text));
}

/// Prints the manual page.
///
/// # Errors
/// Rendering fails.
pub fn man() -> Result<(), CommandError> {
    let mut text = Vec::new();
    let page = clap_mangen::Man::new(Cli::command());
    page.render(&mut text).map_err(|error| CommandError(error.to_string()))?;
    print(&String::from_utf8_lossy(&text));
    Ok(())
}

/// Checks the health endpoint of a reference server.
///
/// # Errors
/// The server is unreachable or unhealthy.
pub async fn health(args: &HealthArgs) -> Result<(), CommandError> {
    let url = format!("{}/_lookback/health", args.endpoint.trim_end_matches('/'));
    let answer = HttpClient::default().send(&url, None).await;
    let (status, _) = answer.map_err(|error| CommandError(format!("{url}: {error}")))?;
    match status {
        200 => Ok(()),
        status => Err(CommandError(format!("{url}: HTTP {status}"))),
    }
}

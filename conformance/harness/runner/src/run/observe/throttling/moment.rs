//! Measures pauses between rate-limited calls on two clocks, because a service may count calls by its movable clock or
//! in real time.

use std::time::Duration;

use lookback_judge::journal::Stop;
use tokio::time::Instant;

use crate::run::observe::env::Env;

/// An instant on this machine, and on the clock of the service. No recording has it, so a replay must not wait.
#[derive(Clone, Copy)]
pub struct Moment {
    real: Instant,
    pub service_s: f64,
}

impl Moment {
    pub async fn now(env: Env<'_>) -> Result<Self, Stop> {
        let service_s = env.service.now().await?;
        Ok(Self { real: Instant::now(), service_s })
    }

    /// Waits until `seconds` have passed since this moment on the clock of the service.
    pub async fn wait_on_service(self, env: Env<'_>, seconds: f64) -> Result<(), Stop> {
        let left_s = self.service_s + seconds - env.service.now().await?;
        if left_s > 0.0 {
            let left = Duration::from_secs_f64(left_s.min(seconds));
            env.service.wait(left).await?;
        }
        Ok(())
    }

    /// Waits until they have passed in real time too.
    pub async fn wait_on_both_clocks(self, env: Env<'_>, seconds: f64) -> Result<(), Stop> {
        tokio::time::sleep_until(self.real + Duration::from_secs_f64(seconds)).await;
        self.wait_on_service(env, seconds).await
    }
}

//! A service that has exactly the documented rate passes.

use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_cases::corpus::Corpus;
use lookback_cases::run::Verdict;

use crate::mutant::Layer;
use crate::prelude::*;
use crate::{format_verdicts, runner, trial};

/// The strictest limiter that keeps the documented rate allows no burst at all, and counts rejected calls too.
pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    let strict = Layer::Model(Arc::new(|model, call| {
        if !call.is("ListBackups") {
            return model.forward(&call);
        }
        let previous_s = model.recall("previous").as_f64().unwrap_or_default();
        model.remember("previous", model.now_s());
        match model.now_s() - previous_s < 0.2 {
            true => Reply::error("ThrottlingException", "Rate exceeded"),
            false => model.forward(&call),
        }
    }));
    vec![trial("exactly-the-documented-rate-passes", move || {
        let cases = corpus
            .cases
            .iter()
            .filter(|it| it.id == "rate/full-rate-of-list-backups");
        let cases = Vec::from_iter(cases);
        let runs = runner::run(&strict, &cases);
        assert_eq!(runs[0].verdict, Verdict::Pass, "{}", format_verdicts(&runs));
        // Only the second run judges the rate.
        let run = runner::run_and_interrupt(&strict, cases[0]);
        assert_eq!(run.verdict, Verdict::Indeterminate);
    })]
}

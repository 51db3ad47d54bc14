//! A service that has exactly the documented rate passes.

use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_case_format::corpus::Corpus;
use lookback_runner::run::Verdict;

use crate::mutant::Layer;
use crate::prelude::*;
use crate::{format_verdicts, runner, trial};

/// The strictest limiter that keeps the documented rate is a sliding window that counts rejected calls too.
pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    let strict = Layer::Model(Arc::new(|model, call| {
        if !call.is("ListBackups") {
            return model.forward(&call);
        }
        let (now_s, mut times) = (model.now_s(), model.recall("times").list(""));
        times.retain(|it| it.as_f64() >= Some(now_s - 1.0));
        times.push(now_s.into());
        let is_above_limit = times.len() > 5;
        model.remember("times", times);
        match is_above_limit {
            true => Reply::error("ThrottlingException", "Rate exceeded"),
            false => model.forward(&call),
        }
    }));
    vec![trial("exactly-the-documented-rate-passes", move || {
        let cases = corpus.cases.iter().filter(|it| it.id == "rate/full-rate-of-list-backups");
        let cases = Vec::from_iter(cases);
        let runs = runner::run(&strict, &cases);
        assert_eq!(runs[0].verdict, Verdict::Pass, "{}", format_verdicts(&runs));
        // Only the second run judges the rate.
        let run = runner::run_and_interrupt(&strict, cases[0]);
        assert_eq!(run.verdict, Verdict::Indeterminate);
    })]
}

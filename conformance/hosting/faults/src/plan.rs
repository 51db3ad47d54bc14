//! Selects the calls that get a fault.

use std::collections::BTreeMap;
use std::fmt;
use std::time::SystemTime;

use lookback_reference::Caller;
use oorandom::Rand64;

use crate::Fault;

/// One HTTP request. Each SDK retry is a separate call.
#[derive(Clone, Debug)]
pub struct Call<'a> {
    /// Position among all calls, starting at 1.
    pub number: u64,
    /// Position among the calls of this operation, starting at 1.
    pub nth: u64,
    /// The operation's name, like `PutItem`.
    pub operation: &'a str,
    /// The calling account and region.
    pub caller: &'a Caller,
    /// When the request arrives, on the service's clock.
    pub at: SystemTime,
    /// The JSON request body.
    pub body: &'a [u8],
}

/// Which of the matching calls trigger a rule.
#[derive(Clone, Debug, PartialEq)]
pub enum When {
    /// Only the nth call, where 1 is the next.
    Nth(u64),
    /// Random calls, determined by the seed and the number of matching calls since the rule was added.
    Rate {
        /// The probability per call, from 0 to 1.
        rate: f64,
        /// The random seed.
        seed: u64,
    },
}

/// A fault and the calls to inject it into.
#[derive(Clone, Debug, PartialEq)]
pub struct Rule {
    /// The operation's name, like `PutItem`; `None` matches every operation.
    pub operation: Option<String>,
    /// Which calls trigger the rule.
    pub when: When,
    /// The fault to inject.
    pub fault: Fault,
}

type Hook = Box<dyn FnMut(&Call<'_>) -> Option<Fault> + Send>;

/// A set of fault rules and hooks.
#[derive(Default)]
pub struct Plan {
    /// Each rule with its count of matching calls.
    rules: Vec<(Rule, u64)>,
    hooks: Vec<Hook>,
    calls: u64,
    calls_by_operation: BTreeMap<String, u64>,
}

impl fmt::Debug for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (rules, hooks) = (self.rules.len(), self.hooks.len());
        write!(f, "Plan({rules} rules, {hooks} hooks)")
    }
}

impl Plan {
    /// Adds a rule. If a call triggers several rules, the first wins.
    pub fn add(&mut self, rule: Rule) {
        self.rules.push((rule, 0));
    }

    /// Adds a callback that may choose a fault for each later call.
    pub fn hook(&mut self, hook: impl FnMut(&Call<'_>) -> Option<Fault> + Send + 'static) {
        self.hooks.push(Box::new(hook));
    }

    /// The remaining rules, with [`When::Nth`] counted from now.
    pub fn rules(&self) -> impl Iterator<Item = Rule> {
        self.rules.iter().map(|(rule, matched_calls)| {
            let mut rule = rule.clone();
            if let When::Nth(nth) = &mut rule.when {
                *nth -= matched_calls;
            }
            rule
        })
    }

    /// Whether there are no rules and no hooks.
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty() && self.hooks.is_empty()
    }

    /// Counts a call and returns its fault. Rules take precedence over hooks, and earlier hooks over later ones.
    /// Every hook sees every call.
    pub fn next_fault(&mut self, operation: &str, caller: &Caller, at: SystemTime, body: &[u8]) -> Option<Fault> {
        self.calls += 1;
        let nth = self.calls_by_operation.entry(operation.to_owned()).or_default();
        *nth += 1;
        let call = Call { number: self.calls, nth: *nth, operation, caller, at, body };
        let mut from_hook = None;
        for hook in &mut self.hooks {
            let fault = hook(&call);
            from_hook = from_hook.or(fault);
        }
        self.trigger_rules(|rule| rule.operation.as_ref().is_none_or(|name| name == operation)).or(from_hook)
    }

    /// Like [`Plan::next_fault`] for a call to a service other than DynamoDB: only rules that name
    /// its operation see it.
    pub fn next_named_fault(&mut self, operation: &str) -> Option<Fault> {
        self.trigger_rules(|rule| rule.operation.as_deref() == Some(operation))
    }

    /// Counts a job of a backup plan, which only the rules of [`Fault::FailJob`] see.
    pub fn fails_next_job(&mut self, operation: &str) -> bool {
        let matches =
            |rule: &Rule| rule.fault == Fault::FailJob && rule.operation.as_ref().is_none_or(|it| it == operation);
        self.trigger_rules(matches).is_some()
    }

    /// Counts a call for each rule that `matches`, and returns the first triggered fault.
    fn trigger_rules(&mut self, matches: impl Fn(&Rule) -> bool) -> Option<Fault> {
        let mut from_rule = None;
        self.rules.retain_mut(|(rule, matched_calls)| {
            if !matches(rule) {
                return true;
            }
            *matched_calls += 1;
            let triggered = match rule.when {
                // `Nth(0)` behaves like `Nth(1)`.
                When::Nth(nth) => *matched_calls >= nth,
                When::Rate { rate, seed } => random_fraction(seed, *matched_calls) < rate,
            };
            if triggered && from_rule.is_none() {
                from_rule = Some(rule.fault.clone());
            }
            !triggered || matches!(rule.when, When::Rate { .. })
        });
        from_rule
    }
}

/// A deterministic random number in `0.0..1.0`.
fn random_fraction(seed: u64, number: u64) -> f64 {
    Rand64::new((u128::from(seed) << 64) | u128::from(number)).rand_float()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(operation: Option<&str>, when: When, fault: Fault) -> Rule {
        Rule { operation: operation.map(str::to_owned), when, fault }
    }

    fn caller() -> Caller {
        Caller { account: "111122223333".to_owned(), region: "us-east-1".to_owned() }
    }

    fn faults_for(plan: &mut Plan, operations: &[&str]) -> Vec<Option<Fault>> {
        let next_fault = |operation: &&str| plan.next_fault(operation, &caller(), SystemTime::UNIX_EPOCH, b"{}");
        operations.iter().map(next_fault).collect()
    }

    #[test]
    fn an_nth_rule_counts_from_its_creation_and_fires_once() {
        let mut plan = Plan::default();
        faults_for(&mut plan, &["PutItem"; 3]);
        plan.add(rule(Some("PutItem"), When::Nth(2), Fault::LoseAnswer));
        plan.add(rule(None, When::Nth(4), Fault::Throttle));
        let triggered = faults_for(&mut plan, &["PutItem", "GetItem", "PutItem"]);
        assert_eq!(triggered, [None, None, Some(Fault::LoseAnswer)]);
        let remaining: Vec<Rule> = plan.rules().collect();
        assert_eq!(remaining, [rule(None, When::Nth(1), Fault::Throttle)]);
        assert_eq!(faults_for(&mut plan, &["Scan"]), [Some(Fault::Throttle)]);
        assert!(plan.is_empty());
    }

    #[test]
    fn a_rate_rule_depends_only_on_its_seed() {
        let triggered = |seed| {
            let mut plan = Plan::default();
            faults_for(&mut plan, &["GetItem"; 5]);
            plan.add(rule(None, When::Rate { rate: 0.25, seed }, Fault::ServerError));
            faults_for(&mut plan, &["GetItem"; 400])
        };
        let count = triggered(7).iter().flatten().count();
        assert!((60..140).contains(&count), "{count}");
        assert_eq!(triggered(7), triggered(7));
        assert_ne!(triggered(7), triggered(8));
        for (rate, expected_count) in [(0.0, 0), (1.0, 50)] {
            let mut plan = Plan::default();
            plan.add(rule(None, When::Rate { rate, seed: 1 }, Fault::ServerError));
            assert_eq!(faults_for(&mut plan, &["Scan"; 50]).iter().flatten().count(), expected_count);
        }
    }

    #[test]
    fn a_rule_takes_precedence_over_a_hook() {
        let mut plan = Plan::default();
        plan.hook(|call| (call.nth == 2).then_some(Fault::ServerError));
        plan.add(rule(Some("Scan"), When::Nth(1), Fault::Throttle));
        let triggered = faults_for(&mut plan, &["Scan", "Scan", "Query"]);
        assert_eq!(triggered, [Some(Fault::Throttle), Some(Fault::ServerError), None]);
    }
}

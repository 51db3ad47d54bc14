//! Notes in the journal what a step was about, and how it has ended.

use lookback_case_format::program::Action;
use lookback_case_format::recovery_paths;
use lookback_case_format::recovery_paths::compares_data;
use lookback_client::Input;
use lookback_findings::finding::{Finding, Got, Wanted};
use lookback_findings::json::Json;
use lookback_findings::verdict::check_log::LoggedExchange;
use lookback_judge::journal::{Fact, FindingRole, Stop};

use crate::run::observe::session::Session;

/// Where the response that starts a job has its ARN.
const JOB_ARNS: [&str; 2] = ["/ImportTableDescription/ImportArn", "/ExportDescription/ExportArn"];

/// Notes that the current step has passed, or has ended the case without failing it although the service is the cause.
pub fn note_outcome(session: &mut Session<'_>, outcome: &Result<(), Stop>) {
    if let Some((request, answer)) = &session.calls.last_exchange
        && session.env.policy().makes_every_check
    {
        session.note(Fact::Exchange(LoggedExchange::of(request, answer.as_ref())));
    }
    let (wanted, got) = match (outcome, &session.calls.last_exchange) {
        (Ok(()), _) => return session.note_checked(),
        (Err(Stop::Unsupported(_)), Some((request, Some(answer)))) if !answer.is_ok() => {
            (Wanted::Success(request.operation), answer.into())
        }
        (Err(Stop::NotPromised(_)), Some((_, Some(answer)))) => {
            (Wanted::words("the response that DynamoDB is seen to give"), Got::Words(answer.shown()))
        }
        _ => return,
    };
    let refusal = session.findings(vec![Finding::at("", wanted, got)]);
    session.note(Fact::Wrong(FindingRole::BesideBaseline, refusal));
}

/// Notes the job that a step has started, or that it is about.
pub(super) fn note_job(session: &mut Session<'_>, step: &Action) {
    let input = match step {
        _ if let Some((_, input)) = step.request() => session.bindings.value(input),
        Action::Items(it) => session.bindings.text(&it.items),
        Action::Table(it) => session.bindings.text(&it.table),
        Action::Export(it) => session.bindings.text(&it.export),
        _ => return,
    };
    let input_or_name = input.unwrap_or_default();
    let input = Input::of(&input_or_name);
    if let (Action::Call(call), Some(_)) = (step, recovery_paths::started_by(session.env.program, step)) {
        let answer = session.calls.last_answer();
        let arns = JOB_ARNS.map(|at| answer?.text(at));
        let names = arns.into_iter().chain([input.created_table(call.call)]).flatten().map(str::to_owned);
        session.note(Fact::StartedJob(names.collect()));
    } else if let Some(arn) = input.import_arn.or(input.export_arn) {
        session.note(Fact::DescribedJob(arn));
    } else if let Some(name) = input.table_name.or(input_or_name.as_str().map(str::to_owned)) {
        let compares = compares_data(step);
        session.note(Fact::Used { name, compares });
    }
}

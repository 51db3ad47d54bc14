//! Builds the command line that repeats a run.

use lookback_checker::Contract;
use lookback_command::quote;
use lookback_reference_server::ChoiceMode;
use lookback_setup::connection::REGION;

use crate::args::{DEFAULT_MAX_WAIT_S, SoakArgs};
use crate::{LoadSettings, default_contract};

/// The command line with every option that affects the run, except secrets.
pub fn repeat_command(args: &SoakArgs, load: &LoadSettings, contract: &Contract) -> String {
    let mut arguments = vec!["lookback soak".to_owned()];
    let mut option = |name: &str, value: Option<String>| {
        if let Some(value) = value {
            arguments.push(format!("--{name} {}", quote(&value)));
        }
    };
    option("baseline-cmd", args.baseline.baseline_cmd.clone());
    option("baseline-endpoint", args.baseline.baseline_endpoint.clone());
    option("endpoint", args.at.endpoint.clone());
    option("start-cmd", args.start_cmd.clone());
    option("clock-url", args.at.clock_url.clone());
    option("s3-endpoint", args.at.s3_endpoint.clone());
    let unless_default = |value: &String, default: &str| (value != default).then(|| value.clone());
    if args.aws.aws {
        option("region", Some(args.at.region.clone()));
    } else if args.at.endpoint.is_some() || args.start_cmd.is_some() {
        option("access-key", args.at.access_key_for_rerun().cloned());
        option("region", unless_default(&args.at.region, REGION));
    } else if load.choices != ChoiceMode::Exact {
        option("choices", Some(load.choices.name().to_owned()));
    }
    option("seed", Some(load.seed.to_string()));
    option("clients", Some(load.clients.to_string()));
    option("seconds", Some(load.seconds.to_string()));
    option("profile", unless_default(&load.profile_name, "drawn"));
    let requested_contract = args.contract.clone();
    option("contract", requested_contract.or_else(|| unless_default(&contract.name, default_contract(args))));
    option("search-steps", custom_search_steps(args));
    option("lacks", (!args.lacks.is_empty()).then(|| args.lacks.join(",")));
    let max_wait_s = args.max_wait.to_string();
    // `--aws` has another default.
    let is_default_wait = !args.aws.aws && max_wait_s == DEFAULT_MAX_WAIT_S;
    option("max-wait", (!is_default_wait).then_some(max_wait_s));
    option("restart-cmd", args.restart_cmd.clone());
    option("expectations", expectations_file(args));
    if load.faults {
        arguments.push("--faults".to_owned());
        arguments.extend(args.persistent.then(|| "--persistent".to_owned()));
        arguments.extend(args.clean_stops.then(|| "--clean-stops".to_owned()));
    }
    arguments.join(" ") + &args.aws.rerun_options()
}

/// The value of `--expectations`.
pub(super) fn expectations_file(args: &SoakArgs) -> Option<String> {
    Some(args.expectations.as_ref()?.display().to_string())
}

/// The value of `--search-steps`, unless it is the default.
pub(super) fn custom_search_steps(args: &SoakArgs) -> Option<String> {
    let default_steps = lookback_checker::Options::default().steps_max;
    (args.search_steps != default_steps).then(|| args.search_steps.to_string())
}

#[cfg(test)]
pub(super) mod tests {
    use clap::Parser;

    use super::*;
    use crate::profile;

    #[derive(Parser)]
    struct SoakCommand {
        #[command(flatten)]
        args: SoakArgs,
    }

    pub fn parse(options: &str) -> SoakArgs {
        SoakCommand::parse_from(["soak"].into_iter().chain(options.split(' '))).args
    }

    #[test]
    fn the_repeat_command_keeps_a_wait_that_is_the_default_only_without_aws() {
        let args = parse("--aws --region us-east-1 --max-wait 120");
        let load = LoadSettings {
            seed: 7,
            clients: args.clients,
            seconds: args.load_s(false),
            faults: false,
            choices: args.choices,
            profile: profile("steady", 7).unwrap(),
            profile_name: "steady".to_owned(),
        };
        let contract = Contract::builtin(default_contract(&args)).unwrap();
        let command = repeat_command(&args, &load, &contract);
        assert!(command.contains(" --max-wait 120 "), "{command}");
    }
}

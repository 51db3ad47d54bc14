//! The report of a restore drill as a self-contained page, without scripts.

use lookback_page::document;
use maud::{Html, html};

use super::text::{COMMANDS_HINT, setting_value};
use super::{Report, SettingState, Status};
use crate::layout::duration;

fn css_class(status: Status) -> &'static str {
    match status {
        Status::Passed => "good",
        Status::Unproved => "warn",
        Status::Failed | Status::Error => "bad",
    }
}

fn key_figure(name: &str, value: Option<String>) -> Html {
    html! { div { dt { (name) } dd { (value.as_deref().unwrap_or("–")) } } }
}

fn list_section(heading: &str, lines: &[String]) -> Html {
    html! { @if !lines.is_empty() { h2 { (heading) } ul { @for line in lines { li { (line) } } } } }
}

impl Report {
    /// The report as an HTML page.
    pub fn html(&self) -> String {
        let restore_time = |seen_s| match self.times.is_measured() {
            true => duration(seen_s),
            false => format!("at most {}", duration(seen_s)),
        };
        let body = html! {
            main {
                h1 { "Restore drill: " (self.table) }
                p.headline.(css_class(self.verdict())) { (self.headline()) }
                p.quiet {
                    "As of " (self.instant) " (" (duration(self.times.restored_age_s)) " before the drill), from "
                    (self.backup.as_deref().unwrap_or(if self.is_copy_given { "another tool's restore" } else { "point-in-time recovery" }))
                    ", in " (self.location())
                    " at " (self.endpoint.as_deref().unwrap_or("AWS")) ", into " code { (self.copy) }
                }
                dl.figures {
                    (key_figure("Until seen ACTIVE", self.times.active_s.map(restore_time)))
                    (key_figure("Until indexes were seen ready", self.times.indexes_ready_s.map(restore_time)))
                    (key_figure("Newest restorable instant", self.times.latest_restorable_age_s.map(|age_s| duration(age_s) + " ago")))
                    (key_figure("Items in the copy", self.data.as_ref().map(|data| data.items.to_string())))
                }
                h2 { "Checks" }
                ul.rows {
                    @for check in &self.checks {
                        li { b.(css_class(check.status)) { (check.status.label()) } b { (check.name) } span { (check.detail) } }
                    }
                }
                @if let Some(band) = self.band_text() {
                    p.quiet { "The band in which the restore may read an item is " (band) "." }
                }
                @if let Some((classification, lines)) = self.examples() {
                    @if let Some((count_line, differences)) = lines.split_last() {
                        (list_section(&format!("Differences: {classification}"), differences))
                        p.quiet { (count_line) }
                    }
                }
                (list_section("Not deleted", &self.left))
                (list_section("Not proved", &self.not_proved))
                @if !self.settings.is_empty() { (self.settings_html()) }
            }
        };
        document(&format!("Restore drill of {}: Lookback", self.table), include_str!("page.css"), &body)
    }

    fn settings_html(&self) -> Html {
        html! {
            h2 { "Settings" }
            ul.rows {
                @for setting in &self.settings {
                    @match &setting.state {
                        SettingState::Same => {},
                        SettingState::Differs { source, copy, .. } => li {
                            b.warn { "not restored" } b { (setting.name) }
                            span { code { (setting_value(source)) } span.quiet { " (the copy has " (setting_value(copy)) ")" } }
                        },
                        SettingState::NotCompared { reason } => li { b.quiet { "not compared" } b { (setting.name) } span { (reason) } },
                    }
                }
                @if let Some(names) = self.same_settings() { li { b.good { "same" } b { "other settings" } span { (names) } } }
            }
            @if !self.commands().is_empty() {
                p { (COMMANDS_HINT) }
                pre { code { (self.commands().join("\n")) } }
            }
        }
    }
}

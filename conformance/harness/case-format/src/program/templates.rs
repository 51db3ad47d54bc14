//! Collects the *templates* of a step: the strings and JSON values in which `${name}` is substituted. Callers use them
//! to find or rewrite the uses of a variable.

use serde_json::Value;

use super::{Action, Call, Each, Restart, Round};
use crate::case::fault::{Load, RestartInput};
use crate::case::generated::WriteInput;
use crate::case::*;

pub struct Templates<Text, Json> {
    pub texts: Vec<Text>,
    pub values: Vec<Json>,
}

/// Defines a method of [`Action`] that borrows its templates, shared or with `mut`. The patterns fit both.
macro_rules! borrowing {
    ($method:ident $(, $mut:tt)?) => {
        impl<'a> Templates<&'a $($mut)? String, &'a $($mut)? Value> {
            fn add_numbers(&mut self, numbers: impl IntoIterator<Item = &'a $($mut)? Quantity>) {
                for number in numbers {
                    if let Quantity::Binding(text) = number {
                        self.texts.push(text);
                    }
                }
            }

            fn add_checks(&mut self, checks: impl IntoIterator<Item = &'a $($mut)? Expectation>) {
                for Expectation { status, error, message, body, absent, headers, any_of, .. } in checks {
                    self.add_numbers(status);
                    for texts in [error, message].into_iter().flatten() {
                        match texts {
                            OneOrMany::One(text) => self.texts.push(text),
                            OneOrMany::Many(texts) => self.texts.extend(texts),
                        }
                    }
                    self.texts.extend(absent);
                    self.values.extend(body);
                    self.values.extend(headers.into_iter().map(|it| it.1));
                    self.add_checks(any_of);
                }
            }

            fn add(&mut self, step: &'a $($mut)? Action) {
                match step {
                    Action::Call(Call { plain: CallStep { input, raw, expect, until, always, within_s, every_s, .. }, .. }) => {
                        self.values.push(input);
                        if let Some(Raw { body, headers, method, path, target }) = raw {
                            let headers = headers.into_iter().map(|it| it.1);
                            self.texts.extend([body, method, path].into_iter().chain(headers).chain(target).flatten());
                        }
                        self.add_checks([expect, until, always].into_iter().flatten());
                        self.add_numbers([within_s, every_s].into_iter().flatten());
                    }
                    Action::Round(Round { input: WriteInput { table, data, expiring_at, .. }, .. }) => {
                        self.texts.push(table);
                        self.values.extend([data].into_iter().chain(expiring_at));
                    }
                    Action::Restart(Restart { input: RestartInput { keeps, load }, .. }) => {
                        self.values.extend(keeps.into_iter().flatten());
                        if let Some(Load::PutItem(table) | Load::TransactWriteItems(table)) = load {
                            self.texts.push(table);
                        }
                    }
                    Action::Wait(WaitStep { wait_s, .. }) => self.add_numbers([wait_s]),
                    Action::Table(TableStep { table, within_s, .. }) => {
                        self.texts.push(table);
                        self.add_numbers(within_s);
                    }
                    Action::Items(ItemsStep { items, index, are, contain, lack, within_s, .. }) => {
                        self.texts.extend([items].into_iter().chain(index));
                        self.values.extend([are, contain, lack].into_iter().flatten().flatten());
                        self.add_numbers(within_s);
                    }
                    Action::Pages(PagesStep { input, expect, .. }) => {
                        self.values.push(input);
                        self.add_checks(expect);
                    }
                    Action::Put(PutStep { put, bucket, text, lines, .. }) => {
                        self.texts.extend([put, bucket].into_iter().chain(text));
                        self.values.extend(lines.into_iter().flatten());
                    }
                    Action::Objects(ObjectsStep { objects, prefix, expect, .. }) => {
                        self.texts.extend([objects].into_iter().chain(prefix));
                        self.add_checks(expect);
                    }
                    Action::Object(ObjectStep { object, bucket, expect, .. }) => {
                        self.texts.extend([object, bucket]);
                        self.add_checks(expect);
                    }
                    Action::Export(ExportStep { export, are, contain, lack, changes, expect, within_s, .. }) => {
                        self.texts.push(export);
                        self.values.extend([are, contain, lack, changes].into_iter().flatten());
                        self.add_checks(expect);
                        self.add_numbers(within_s);
                    }
                    Action::Let(LetStep { values, .. }) => self.values.extend(values.into_iter().map(|it| it.1)),
                    Action::Each(Each { each, steps, .. }) => {
                        self.values.extend(each.into_iter().flat_map(|it| it.1));
                        steps.into_iter().for_each(|it| self.add(it));
                    }
                }
            }
        }

        impl Action {
            pub fn $method(&$($mut)? self) -> Templates<&$($mut)? String, &$($mut)? Value> {
                let mut all = Templates::<&$($mut)? String, &$($mut)? Value> { texts: Vec::new(), values: Vec::new() };
                all.add(self);
                all
            }
        }
    };
}

borrowing!(templates);
borrowing!(templates_mut, mut);

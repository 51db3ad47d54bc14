//! A builder for mutants: a name, the id of the violated clause, a description and the defect.
//!
//! ```text
//! mutant("backup-of-updating-table-rejected", "BACKUP-CREATE-012")
//!     .does("A table that is UPDATING cannot be backed up.")
//!     .on("CreateBackup")
//!     .while_table("TableName", "UPDATING")
//!     .rejects("TableInUseException"),
//! ```
//!
//! Filters such as [`MutantBuilder::on`] and [`MutantBuilder::when`] select the affected calls; by default all are. One
//! final method defines the defect and returns the mutant. [`MutantBuilder::handles`] is the most general one.
//! Filters have no effect on `edits_http`, `edits_export_files` and `edits_import_text`.

use std::sync::Arc;

use serde_json::Value;

use crate::catalogue::content::backup_with_edited_items;
use crate::json::Json;
use crate::model::{Behaviour, Call, Model, RESTORE_FROM_BACKUP, Reply, split_list, with_state};
use crate::objects::{EditObjects, EditUpload, Objects};

/// The reference model with one named defect.
#[derive(Clone)]
pub struct Mutant {
    /// The name of its test, and its name for `simulate --bug`.
    pub name: &'static str,
    /// The id of the clause that it violates.
    pub clause: &'static str,
    /// A one-sentence description of the defect.
    pub description: &'static str,
    /// The layer that has the defect.
    pub layer: Layer,
    /// If set, the defect shows only after a call of one of these space-separated operations.
    pub operations: Option<&'static str>,
}

/// The layer in which a mutant has its defect.
#[derive(Clone)]
pub enum Layer {
    /// The service's behaviour.
    Model(Behaviour),
    /// The HTTP response: status, headers and body. It needs the reference server.
    Http(EditResponse),
    /// The files of an export.
    ExportFiles(EditObjects),
    /// The parsing of an import's source files.
    ImportSources(EditUpload),
}

/// Modifies an HTTP response, given the headers that its request has set or removed.
pub type EditResponse = fn(&[(String, Option<String>)], &mut HttpReply);

/// An HTTP response. The names of its headers are in lower case.
pub struct HttpReply {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

type Condition = Box<dyn Fn(&mut Model, &Call) -> bool + Send + Sync>;

/// The bounds for closures that parallel tests share.
pub trait ThreadSafe: Send + Sync + 'static {}

impl<T: Send + Sync + 'static> ThreadSafe for T {}

/// A mutant whose defect is not defined yet.
pub struct MutantBuilder {
    name: &'static str,
    clause: &'static str,
    description: &'static str,
    operations: Option<&'static str>,
    conditions: Vec<Condition>,
    /// If set, the defect applies only to calls that the model rejects with this error.
    on_error: Option<&'static str>,
}

/// Begins a mutant with its name and the id of the clause that it violates, such as `WIRE-015`.
pub fn mutant(name: &'static str, clause: &'static str) -> MutantBuilder {
    MutantBuilder { name, clause, description: "", operations: None, conditions: Vec::new(), on_error: None }
}

/// Selecting the affected calls.
impl MutantBuilder {
    /// Sets the one-sentence description of the defect.
    pub fn does(self, description: &'static str) -> Self {
        Self { description, ..self }
    }

    /// Only calls of one of these space-separated operations.
    pub fn on(mut self, operations: &'static str) -> Self {
        // An earlier condition may take notes, so it has to see all calls.
        if self.conditions.is_empty() {
            self.operations = Some(operations);
        }
        self.when(move |_, call| call.is(operations))
    }

    /// Only requests whose JSON body has all of these space-separated members.
    pub fn with_members(self, members: &'static str) -> Self {
        self.when(move |_, call| split_list(members).all(|member| call.has(member)))
    }

    /// Only requests whose JSON body has none of these space-separated members.
    pub fn without_members(self, members: &'static str) -> Self {
        self.when(move |_, call| !split_list(members).any(|member| call.has(member)))
    }

    /// Only while the table named by the request member `member` has this status.
    pub fn while_table(self, member: &'static str, status: &'static str) -> Self {
        self.when(move |model, call| model.describe_table(call.text(member))["TableStatus"] == status)
    }

    /// Only restores of backups, and calls on the restored tables.
    pub fn on_restored_tables(self) -> Self {
        self.when(|model, call| {
            let restore = model.restore_request(call.table_name());
            call.is(RESTORE_FROM_BACKUP) || restore["BackupArn"].is_string()
        })
    }

    /// Only calls for which the condition holds.
    pub fn when(mut self, condition: impl Fn(&mut Model, &Call) -> bool + ThreadSafe) -> Self {
        self.conditions.push(Box::new(condition));
        self
    }

    /// Only calls that the unmodified model rejects with this error code, or with this text in its message. The defect
    /// then replaces that rejection.
    pub fn on_error(self, error: &'static str) -> Self {
        let on_error = Some(error);
        Self { on_error, ..self }
    }
}

/// Defects in reading the request.
impl MutantBuilder {
    /// Removes these space-separated members from the request before the model sees it.
    pub fn ignores(self, members: &'static str) -> Mutant {
        self.handles(move |model, call| model.forward(&call.without(members)))
    }

    /// Sets a request member to this value if it is missing. `Outer/Inner` names a nested member.
    pub fn defaults(self, member: &'static str, value: impl Into<Value>) -> Mutant {
        let value = value.into();
        self.edits_request(move |body| body.put_if_missing(&format!("/{member}"), value.clone()))
    }

    /// If a request member has the value `original`, the model sees `replacement` instead.
    pub fn treats_as(self, member: &'static str, original: &'static str, replacement: &'static str) -> Mutant {
        self.when(move |_, call| call.text(member) == original)
            .handles(move |model, call| model.forward(&call.with(member, replacement)))
    }

    /// Replaces text anywhere in the request.
    pub fn replaces_in_request(self, original: &'static str, replacement: &'static str) -> Mutant {
        self.handles(move |model, call| model.forward(&call.rewritten(|text| text.replace(original, replacement))))
    }

    /// Edits the item of each PutItem.
    pub fn edits_put_items(self, change: impl Fn(&mut Value) + ThreadSafe) -> Mutant {
        self.on("PutItem")
            .when(|_, call| call.body["Item"].is_object())
            .edits_request(move |body| change(&mut body["Item"]))
    }

    /// Edits the items that a backup captures.
    pub fn edits_backup_items(self, change: impl Fn(&mut Value) + ThreadSafe) -> Mutant {
        self.on("CreateBackup").handles(move |model, call| backup_with_edited_items(model, &call, &change))
    }

    /// Runs an action when DescribeTable first reports a table that was restored from a backup as ACTIVE. The action
    /// gets the table's name and the restore request.
    pub fn once_restored(self, action: impl Fn(&mut Model, &str, &Value) + ThreadSafe) -> Mutant {
        self.handles(move |model, call| {
            let reply = model.forward(&call);
            let name = call.table_name();
            let restore = model.restore_request(name);
            let is_new = restore["BackupArn"].is_string() && !model.memory.contains_key(name);
            if reply.body.text("/Table/TableStatus") != "ACTIVE" || !is_new {
                return reply;
            }
            model.remember(name, true);
            action(model, name, &restore);
            model.forward(&call)
        })
    }

    /// Edits the request body.
    pub fn edits_request(self, change: impl Fn(&mut Value) + ThreadSafe) -> Mutant {
        self.handles(move |model, call| model.forward(&call.edited(&change)))
    }

    /// Edits every object in the request body.
    pub fn edits_request_objects(self, change: impl Fn(&mut Value) + ThreadSafe) -> Mutant {
        self.edits_request(move |body| body.for_each_object(&change))
    }
}

/// Defects in the response.
impl MutantBuilder {
    /// Sets the response member at a JSON pointer.
    pub fn sets(self, pointer: &'static str, value: impl Into<Value>) -> Mutant {
        let value = value.into();
        self.edits_response(move |_, _, body| body.put(pointer, value.clone()))
    }

    /// Sets the response member at a JSON pointer if it is missing.
    pub fn sets_if_missing(self, pointer: &'static str, value: impl Into<Value>) -> Mutant {
        let value = value.into();
        self.edits_response(move |_, _, body| body.put_if_missing(pointer, value.clone()))
    }

    /// Removes the response members at these space-separated JSON pointers.
    pub fn hides(self, pointers: &'static str) -> Mutant {
        self.edits_response(move |_, _, body| split_list(pointers).for_each(|pointer| body.remove_at(pointer)))
    }

    /// Replaces text anywhere in the response.
    pub fn replaces_in_response(self, original: &'static str, reported: &'static str) -> Mutant {
        self.handles(move |model, call| model.forward(&call).rewritten(|text| text.replace(original, reported)))
    }

    /// Replaces text in responses, and reverses the replacement in requests.
    pub fn renames(self, original: &'static str, reported: &'static str) -> Mutant {
        self.handles(move |model, call| {
            let call = call.rewritten(|text| text.replace(reported, original));
            let reply = model.forward(&call);
            reply.rewritten(|text| text.replace(original, reported))
        })
    }

    /// Overwrites every response member of this name, at any depth.
    pub fn sets_each(self, member: &'static str, value: impl Into<Value>) -> Mutant {
        let value = value.into();
        self.edits_response_objects(move |object| {
            if let Some(reported) = object.get_mut(member) {
                *reported = value.clone();
            }
        })
    }

    /// Edits every object in a successful response.
    pub fn edits_response_objects(self, change: impl Fn(&mut Value) + ThreadSafe) -> Mutant {
        self.edits_response(move |_, _, body| body.for_each_object(&change))
    }

    /// Edits the body of a successful response.
    pub fn edits_response(self, change: impl Fn(&mut Model, &Call, &mut Value) + ThreadSafe) -> Mutant {
        self.handles(move |model, call| {
            let mut reply = model.forward(&call);
            if reply.is_ok() {
                change(model, &call, &mut reply.body);
            }
            reply
        })
    }

    /// Answers with a success that has this body, instead of forwarding the call.
    pub fn returns(self, body: Value) -> Mutant {
        self.handles(move |_, _| Reply::ok(body.clone()))
    }
}

/// Defects in errors.
impl MutantBuilder {
    /// Rejects the request, with the mutant's description as the message.
    pub fn rejects(self, error: &'static str) -> Mutant {
        let message = self.description;
        self.rejects_with_message(error, message)
    }

    /// Rejects the request with a specific message.
    pub fn rejects_with_message(self, error: &'static str, message: &'static str) -> Mutant {
        self.handles(move |_, _| Reply::error(error, message))
    }

    /// Reports the error `original` with the code `reported`, and keeps its message.
    pub fn remaps_error(self, original: &'static str, reported: &'static str) -> Mutant {
        self.edits_errors(move |error| {
            if error.is_error(original) {
                *error = Reply::error(reported, error.message());
            }
        })
    }

    /// Edits every error.
    pub fn edits_errors(self, change: impl Fn(&mut Reply) + ThreadSafe) -> Mutant {
        self.handles(move |model, call| {
            let mut reply = model.forward(&call);
            if !reply.is_ok() {
                change(&mut reply);
            }
            reply
        })
    }

    /// Replaces an error by the last successful response to a request with the same value of this member.
    pub fn replays_last_success(self, member: &'static str) -> Mutant {
        self.handles(move |model, call| {
            let reply = model.forward(&call);
            model.replay_on_error(call.text(member), reply)
        })
    }

    /// Replaces an error message if `change` returns one.
    pub fn edits_error_message(self, change: impl Fn(&str) -> Option<String> + ThreadSafe) -> Mutant {
        self.edits_errors(move |error| {
            if let Some(message) = change(error.message()) {
                error.body.put("/message", message);
            }
        })
    }
}

/// Other defects.
impl MutantBuilder {
    /// Handles the selected calls instead of the model.
    pub fn handles(self, action: impl Fn(&mut Model, Call) -> Reply + ThreadSafe) -> Mutant {
        self.behaves(Arc::new(action))
    }

    /// Like [`Self::handles`], with a value that the mutant keeps between calls.
    pub(crate) fn handles_with_state<S: Default + Send + 'static>(
        self,
        action: impl Fn(&mut S, &mut Model, Call) -> Reply + ThreadSafe,
    ) -> Mutant {
        self.behaves(with_state(action))
    }

    /// This is not generic, so it is compiled once and not for each mutant.
    pub(crate) fn behaves(mut self, action: Behaviour) -> Mutant {
        let conditions = std::mem::take(&mut self.conditions);
        let on_error = self.on_error;
        let behaviour = move |model: &mut Model, call: Call| {
            if !conditions.iter().all(|condition| condition(model, &call)) {
                return model.forward(&call);
            }
            if let Some(error) = on_error {
                let reply = model.forward(&call);
                if !reply.is_error(error) {
                    return reply;
                }
            }
            action(model, call)
        };
        self.build(Layer::Model(Arc::new(behaviour)))
    }

    /// Edits the HTTP response.
    pub fn edits_http(self, edit_response: EditResponse) -> Mutant {
        self.build(Layer::Http(edit_response))
    }

    /// Edits the files of an export.
    pub fn edits_export_files(self, edit_objects: impl Fn(&mut Objects) + ThreadSafe) -> Mutant {
        self.build(Layer::ExportFiles(Arc::new(edit_objects)))
    }

    /// Edits the records of each export, which `change` gets after the `ExportDescription`. The manifests follow.
    pub(crate) fn edits_export_records(self, change: fn(&Value, &mut Vec<Value>)) -> Mutant {
        self.on("DescribeExport").edits_response(move |model, call, body| {
            let (arn, export) = (call.text("ExportArn"), &body["ExportDescription"]);
            if export["ExportStatus"] == "COMPLETED" && !model.memory.contains_key(arn) {
                model.remember(arn, true);
                let description = export.clone();
                model.edit_export(export, move |records| change(&description, records));
            }
        })
    }

    /// Edits the text that an import reads.
    pub fn edits_import_text(self, edit_upload: EditUpload) -> Mutant {
        self.build(Layer::ImportSources(edit_upload))
    }

    fn build(self, layer: Layer) -> Mutant {
        Mutant {
            name: self.name,
            clause: self.clause,
            description: self.description,
            operations: self.operations.filter(|_| matches!(layer, Layer::Model(_))),
            layer,
        }
    }
}

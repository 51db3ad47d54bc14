//! Decides whether exports may be the source of a repair. A repair from an export with a filter or a projection would
//! delete everything that the export leaves out.

use lookback_command::CommandError;
use tokio::runtime::Handle;

use crate::Extras;
use crate::compared_inputs::ComparedInputs;
use crate::extent::Extent;

/// Returns why the source exports are not known to hold their whole table, unless `--unfiltered` says that they do.
/// With such a reason, the repair must not delete an item or remove an attribute.
///
/// # Errors
/// An export on either side has a filter or a projection.
pub fn admit(inputs: &ComparedInputs, extras: &Extras, runtime: &Handle) -> Result<Option<String>, CommandError> {
    let of_table = inputs.tables().next().map(|(_, it)| &it.scan.target);
    let service = of_table.or(extras.export_service.as_ref());
    let doubt_about = |exports| {
        let extent = Extent::of(exports, service.map(AsRef::as_ref));
        match extras.cancel.block_on(runtime, extent)? {
            Extent::Whole => Ok(None),
            Extent::Unknown(why) => Ok(Some(why)),
            Extent::Part(statement) => Err(CommandError(format!(
                "{statement}, and no repair is written; give exports of the whole table, or leave out --repair"
            ))),
        }
    };
    let repaired_count = usize::from(inputs.last_table.is_none());
    let source_count = inputs.exports.len().saturating_sub(repaired_count);
    let (sources, repaired) = inputs.exports.split_at(source_count);
    let doubt = doubt_about(sources)?;
    // An undetected filter on the repaired side only causes needless writes, so only the error matters here.
    doubt_about(repaired)?;
    Ok(doubt.filter(|_| !extras.is_unfiltered))
}

//! Generates the request and response types from the API model, `corpus/api/shapes.json`. As in AWS's own API
//! models, a *shape* is a type definition.

// Clippy's ban on file access applies to the library, not to its build script.
#![allow(clippy::disallowed_methods)]

#[path = "src/shape/file.rs"]
mod file;

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::{env, fs};

use file::{ApiFile, ShapeRow};

const MODEL: &str = "../../corpus/api/shapes.json";

pub fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed={MODEL}");
    let model: ApiFile = serde_json::from_str(&fs::read_to_string(MODEL)?)?;
    let mut shapes = model.shapes;
    let (mut operations, mut variants) = (String::new(), String::new());
    let mut request_shapes = BTreeSet::new();
    for (name, row) in &model.operations.0 {
        let input = row.input.as_str();
        let output = row.output.as_deref().unwrap_or("NoMembers");
        let signature = format!("{name}({input}) -> {output}");
        writeln!(operations, "operation_input!({signature});")?;
        writeln!(variants, "    {signature};")?;
        collect_reachable(&shapes, input, &mut request_shapes);
        for (side, shape) in [("request", input), ("response", output)] {
            if let Some(shape) = shapes.get_mut(shape) {
                shape.about = format!("The {side} of {name}.");
            }
        }
    }
    writeln!(operations, "operations! {{\n{variants}}}")?;
    let names = model.operation_names;
    let count = names.len();
    let mut types = types(&shapes, &request_shapes)?;
    writeln!(
        types,
        "/// Every operation of the API, also those that have no types here.
pub const OPERATION_NAMES: [&str; {count}] = {names:?};"
    )?;
    let folder = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(folder.join("operations.rs"), operations)?;
    fs::write(folder.join("types.rs"), types)?;
    Ok(())
}

type Shapes = BTreeMap<String, ShapeRow>;

/// The element shape of a list, or the value shape of a map.
fn element_shape(shape: &ShapeRow) -> Option<&str> {
    shape.member.as_deref().or(shape.value.as_deref())
}

/// Adds a shape and every shape nested in it to `reached`.
fn collect_reachable(shapes: &Shapes, name: &str, reached: &mut BTreeSet<String>) {
    let Some(shape) = shapes.get(name).filter(|_| reached.insert(name.to_owned())) else {
        return;
    };
    let members = shape.members.0.iter().map(|(_, shape)| shape.as_str());
    // A trailing `!` on a member's shape name marks the member as required.
    for nested in members.chain(element_shape(shape)) {
        collect_reachable(shapes, nested.trim_end_matches('!'), reached);
    }
}

/// Generates one Rust struct for each structure shape.
fn types(shapes: &Shapes, request_shapes: &BTreeSet<String>) -> Result<String, Box<dyn Error>> {
    let mut code = String::new();
    let structures = shapes.iter().filter(|(name, shape)| shape.r#type == "structure" && *name != "AttributeValue");
    for (name, shape) in structures {
        let item = if request_shapes.contains(name) { "WireItem" } else { "AnswerItem" };
        if shape.members.0.len() > 64 {
            // `structure::read` tracks the members it has seen in a 64-bit mask.
            return Err(format!("{name} has more than 64 members").into());
        }
        let (mut fields, mut names, mut reads) = (String::new(), Vec::new(), String::new());
        for (index, (member, shape)) in shape.members.0.iter().enumerate() {
            let field = snake_case(member);
            let mut field_type = rust_type(shapes, shape.trim_end_matches('!'), item)?;
            let mut attribute = format!("rename = {member:?}");
            if !shape.ends_with('!') {
                field_type = format!("Option<{field_type}>");
                attribute.push_str(", skip_serializing_if = \"Option::is_none\"");
            }
            writeln!(fields, "    #[serde({attribute})]\n    pub {field}: {field_type},")?;
            writeln!(reads, "            {index} => self.{field} = from.next_value()?,")?;
            names.push(member);
        }
        let about = &shape.about;
        writeln!(
            code,
            "/// {about}
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct {name} {{
{fields}}}

impl Structure for {name} {{
    const NAMES: (&'static str, &'static [&'static str]) = ({name:?}, &{names:?});

    fn read<'de, A: MapAccess<'de>>(&mut self, index: usize, from: &mut A) -> Result<(), A::Error> {{
        match index {{
{reads}            _ => {{}}
        }}
        Ok(())
    }}
}}

impl<'de> Deserialize<'de> for {name} {{
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {{
        structure::read(from)
    }}
}}
"
        )?;
    }
    Ok(code)
}

/// The Rust type of a shape. `item` names the item type, which differs between requests and responses.
fn rust_type(shapes: &Shapes, name: &str, item: &str) -> Result<String, String> {
    let shape = shapes.get(name).ok_or_else(|| format!("no shape {name}"))?;
    let element = || rust_type(shapes, element_shape(shape).unwrap_or_default(), item);
    Ok(match shape.r#type.as_str() {
        _ if name == "AttributeValue" => "WireValue".to_owned(),
        "structure" => name.to_owned(),
        "list" => format!("Vec<{}>", element()?),
        "map" if element_shape(shape) == Some("AttributeValue") => item.to_owned(),
        "map" => format!("BTreeMap<String, {}>", element()?),
        "string" => "String".to_owned(),
        "integer" => "i32".to_owned(),
        "long" => "i64".to_owned(),
        "double" => "f64".to_owned(),
        "boolean" => "bool".to_owned(),
        "timestamp" => "Timestamp".to_owned(),
        other => return Err(format!("no type for {other}")),
    })
}

/// `KMSMasterKeyId` -> `kms_master_key_id`.
fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    let mut previous = 'A';
    let mut letters = name.chars().peekable();
    while let Some(letter) = letters.next() {
        let starts_word = !previous.is_ascii_uppercase() || letters.peek().is_some_and(char::is_ascii_lowercase);
        if letter.is_ascii_uppercase() && starts_word && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
        previous = letter;
    }
    snake
}

//! The API model as data: operations, shapes, constraints.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::file::{ApiFile, OrderedMap};
use crate::java;

/// Operations and shapes of the API.
#[derive(Debug)]
pub struct Api {
    /// The names of all operations of the API, including those that have no shapes here.
    pub operation_names: Vec<String>,
    /// The operations that have shapes here, by name.
    pub operations: BTreeMap<String, ApiOperation>,
}

/// The shapes of one operation.
#[derive(Debug)]
pub struct ApiOperation {
    /// The shape of the request.
    pub input: Arc<Shape>,
    /// The shape of the response. `None` if it has no members and an empty body (WIRE-014).
    pub output: Option<Arc<Shape>>,
}

/// A type of the API model, with its constraints.
#[derive(Debug)]
pub struct Shape {
    /// The name in the API model.
    pub name: String,
    /// Type and constraints.
    pub kind: Kind,
    /// The member of this request that an SDK fills in with a new idempotency token if its caller gives none.
    pub token: Option<String>,
}

/// The type of a shape with its constraints.
#[derive(Debug)]
pub enum Kind {
    /// Named members, in the order of the API model.
    Structure(Vec<Member>),
    /// Elements of one shape.
    List {
        /// The shape of an element.
        element: Arc<Shape>,
        /// The permitted length.
        length: Bounds,
    },
    /// A map with arbitrary string keys.
    Map {
        /// The shape of a key.
        key: Arc<Shape>,
        /// The shape of a value.
        value: Arc<Shape>,
        /// The permitted length.
        length: Bounds,
    },
    String {
        /// Its length in UTF-16 units, as Java counts.
        length: Bounds,
        /// What the whole text must match.
        pattern: Option<Pattern>,
        /// The allowed values. If empty, any value is allowed.
        values: Vec<String>,
        /// For a member that takes a name or an ARN, the shape of a plain name.
        bare: Option<Arc<Shape>>,
    },
    /// A number of 32 bits.
    Integer(Bounds),
    /// A number of 64 bits.
    Long(Bounds),
    /// A floating-point number.
    Double,
    Boolean,
    /// Seconds since the Unix epoch (WIRE-003).
    Timestamp,
    /// An attribute value: read without regard to constraints.
    AttributeValue,
}

impl Shape {
    /// The additional shape that applies if `text` is a plain name instead of an ARN.
    pub(super) fn plain_name_shape(&self, text: &str) -> Option<&Self> {
        match &self.kind {
            Kind::String { bare, .. } if !text.starts_with("arn:") => bare.as_deref(),
            _ => None,
        }
    }
}

/// A member of a structure.
#[derive(Debug)]
pub struct Member {
    /// The name on the wire, `TableName`.
    pub name: String,
    /// The name in the path of a violation, `tableName`.
    pub path_name: String,
    /// Whether the member is required.
    pub required: bool,
    /// The member's shape.
    pub shape: Arc<Shape>,
    /// The member's index in its structure.
    pub(super) position: usize,
    /// Its place in the order of a Java hash table of the structure's members, in which violations are listed.
    pub(super) hashed_position: usize,
    /// Whether its absence has a special message that replaces all other violations.
    pub(super) reported_alone: bool,
}

/// Inclusive bounds of a value or of a length.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bounds {
    pub min: Option<i64>,
    pub max: Option<i64>,
}

/// A regular expression that must match a whole text.
#[derive(Debug)]
pub struct Pattern {
    /// The pattern's source text.
    pub text: String,
    expression: regex_lite::Regex,
    /// A fast path for patterns of the form `[...]+`: whether each ASCII character matches.
    ascii_matches: Option<Vec<bool>>,
}

impl Pattern {
    fn new(text: &str) -> Result<Self, String> {
        let expression =
            regex_lite::Regex::new(&format!(r"\A(?:{text})\z")).map_err(|error| format!("pattern {text}: {error}"))?;
        let character_class = text.strip_prefix('[').and_then(|text| text.strip_suffix("]+"));
        let ascii_matches = character_class.filter(|class| !class.contains([']', '\\'])).map(|_| {
            let ascii = (0..128_u8).map(char::from);
            ascii.map(|letter| expression.is_match(letter.encode_utf8(&mut [0; 4]))).collect()
        });
        Ok(Self { text: text.to_owned(), expression, ascii_matches })
    }

    /// Whether the whole text matches.
    pub fn matches(&self, text: &str) -> bool {
        match &self.ascii_matches {
            Some(ascii_matches) if text.is_ascii() => {
                let is_in_class = |byte| ascii_matches.get(usize::from(byte)).copied().unwrap_or_default();
                !text.is_empty() && text.bytes().all(is_in_class)
            }
            _ => self.expression.is_match(text),
        }
    }
}

impl Api {
    /// Parses the contents of `corpus/api/shapes.json`.
    ///
    /// # Errors
    /// A description of the problem.
    pub fn parse(text: &str) -> Result<Self, String> {
        let file: ApiFile = serde_json::from_str(text).map_err(|error| error.to_string())?;
        let mut shapes = BTreeMap::new();
        let operations = file
            .operations
            .0
            .iter()
            .map(|(name, operation)| {
                let input = file.resolve(&operation.input, &mut shapes)?;
                let output = operation.output.as_ref();
                let output = output.map(|name| file.resolve(name, &mut shapes)).transpose()?;
                Ok((name.clone(), ApiOperation { input, output }))
            })
            .collect::<Result<_, String>>()?;
        Ok(Self { operation_names: file.operation_names, operations })
    }
}

impl ApiFile {
    /// Builds a shape and everything below it. Attribute values are the only shape that contains itself,
    /// and they are not expanded.
    fn resolve(&self, name: &str, resolved: &mut BTreeMap<String, Arc<Shape>>) -> Result<Arc<Shape>, String> {
        if let Some(shape) = resolved.get(name) {
            return Ok(Arc::clone(shape));
        }
        let row = self.shapes.get(name).ok_or_else(|| format!("no shape {name}"))?;
        let mut resolve_nested = |nested: &Option<String>| match nested {
            Some(nested) => self.resolve(nested, resolved),
            None => Err(format!("shape {name} does not say what it contains")),
        };
        let bounds = Bounds { min: row.min, max: row.max };
        let kind = match row.r#type.as_str() {
            "structure" if name == "AttributeValue" => Kind::AttributeValue,
            "structure" => Kind::Structure(self.members(&row.members, resolved)?),
            "list" => Kind::List { element: resolve_nested(&row.member)?, length: bounds },
            "map" => Kind::Map { key: resolve_nested(&row.key)?, value: resolve_nested(&row.value)?, length: bounds },
            "string" => {
                let pattern = row.pattern.as_deref().map(Pattern::new).transpose()?;
                let bare = row.bare.as_deref();
                Kind::String {
                    length: bounds,
                    pattern,
                    values: row.values.clone(),
                    bare: bare.map(|name| self.resolve(name, resolved)).transpose()?,
                }
            }
            "integer" => Kind::Integer(bounds),
            "long" => Kind::Long(bounds),
            "double" => Kind::Double,
            "boolean" => Kind::Boolean,
            "timestamp" => Kind::Timestamp,
            other => return Err(format!("shape {name} has the unknown type {other}")),
        };
        let shape = Arc::new(Shape { name: name.to_owned(), kind, token: row.token.clone() });
        resolved.insert(name.to_owned(), Arc::clone(&shape));
        Ok(shape)
    }

    fn members(
        &self,
        members: &OrderedMap<String>,
        resolved: &mut BTreeMap<String, Arc<Shape>>,
    ) -> Result<Vec<Member>, String> {
        let bucket_count = java::bucket_count(members.0.len(), java::BUCKETS_DEFAULT);
        let members = members.0.iter().enumerate();
        let members = members.map(|(position, (name, shape_reference))| {
            let shape = shape_reference.trim_end_matches('!');
            Ok(Member {
                name: name.clone(),
                path_name: lower_camel(name),
                required: shape_reference.ends_with('!'),
                shape: self.resolve(shape, resolved)?,
                position,
                hashed_position: java::bucket(&lower_camel(name), bucket_count),
                // The suffix `!` marks a required member, and `!!` one whose absence is reported alone.
                reported_alone: shape_reference.ends_with("!!"),
            })
        });
        members.collect()
    }
}

/// `TableName` -> `tableName`, as the service prints paths.
fn lower_camel(name: &str) -> String {
    let mut letters = name.chars();
    letters.next().map(|first| first.to_ascii_lowercase()).into_iter().chain(letters).collect()
}

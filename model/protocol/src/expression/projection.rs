//! Projections: the part of an item that a caller asked for.

use super::ExpressionKind;
use super::parser::{ErrorClass, Parser};
use super::path::{Path, Step, check_disjoint};
use super::placeholders::Placeholders;
use crate::error::ServiceError;
use crate::value::{AttributeValue, Item};

/// The paths that a projection keeps.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Projection<'a> {
    root: Tree<'a>,
}

/// A prefix tree of paths. A leaf keeps the whole value below it.
#[derive(Clone, Debug, Default, PartialEq)]
struct Tree<'a> {
    /// Sorted by step.
    children: Vec<(Step<'a>, Tree<'a>)>,
}

impl<'a> Projection<'a> {
    /// Reads a projection expression: a comma-separated list of paths.
    ///
    /// # Errors
    /// A ValidationException with DynamoDB's message.
    pub fn parse(text: &'a str, placeholders: &mut Placeholders<'a>) -> Result<Self, ServiceError> {
        let mut parser = Parser::new(ExpressionKind::Projection, text, placeholders)?;
        let mut paths = vec![parser.path(&[])?];
        while parser.eat(b',') {
            paths.push(parser.path(&[])?);
        }
        let all: Vec<_> = paths.iter().collect();
        if let Err(error) = check_disjoint(ExpressionKind::Projection, &all) {
            parser.record_service_error(ErrorClass::Paths, error);
        }
        parser.finish()?;
        Ok(Self::of_paths(&paths))
    }

    /// A projection on top-level attributes (the legacy AttributesToGet).
    pub fn of_attributes(names: impl IntoIterator<Item = &'a str>) -> Self {
        let mut root = Tree::default();
        for name in names {
            root.insert(std::iter::once(Step::Name(name)));
        }
        Self { root }
    }

    /// A projection on these paths.
    pub fn of_paths<'p>(paths: impl IntoIterator<Item = &'p Path<'a>>) -> Self
    where
        'a: 'p,
    {
        let mut root = Tree::default();
        for path in paths {
            root.insert(path.all_steps());
        }
        Self { root }
    }

    /// Whether it reads a part of this attribute, such as `name.x` or `name[0]`.
    pub fn looks_inside(&self, attribute: &str) -> bool {
        let mut children = self.root.children.iter();
        children.any(|(step, tree)| *step == Step::Name(attribute) && !tree.children.is_empty())
    }

    /// The top-level attributes that the projection reads.
    pub fn attributes(&self) -> impl Iterator<Item = &'a str> {
        self.root.children.iter().filter_map(|(step, _)| match step {
            Step::Name(name) => Some(*name),
            Step::Index(_) => None,
        })
    }

    /// Applies the projection. Nesting is preserved, selected list elements keep their order without gaps, and missing
    /// paths are omitted.
    pub fn project(&self, item: &Item) -> Item {
        self.root.children.iter().filter_map(|(step, subtree)| project_member(step, subtree, item)).collect()
    }
}

impl<'a> Tree<'a> {
    fn insert(&mut self, steps: impl Iterator<Item = Step<'a>>) {
        let mut tree = self;
        for step in steps {
            let index = match tree.children.binary_search_by(|(child_step, _)| child_step.cmp(&step)) {
                Ok(index) => index,
                Err(index) => {
                    tree.children.insert(index, (step, Tree::default()));
                    index
                }
            };
            match tree.children.get_mut(index) {
                Some((_, subtree)) => tree = subtree,
                None => return,
            }
        }
    }

    fn project(&self, value: &AttributeValue) -> Option<AttributeValue> {
        if self.children.is_empty() {
            return Some(value.clone());
        }
        match value {
            AttributeValue::M(map) => {
                let projected: Item =
                    self.children.iter().filter_map(|(step, subtree)| project_member(step, subtree, map)).collect();
                (!projected.is_empty()).then(|| AttributeValue::map(projected))
            }
            AttributeValue::L(list) => {
                let projected: Vec<_> = self
                    .children
                    .iter()
                    .filter_map(|(step, subtree)| match step {
                        Step::Index(index) => subtree.project(list.get(*index)?),
                        Step::Name(_) => None,
                    })
                    .collect();
                (!projected.is_empty()).then(|| AttributeValue::list(projected))
            }
            _ => None,
        }
    }
}

fn project_member(step: &Step<'_>, subtree: &Tree<'_>, map: &Item) -> Option<(String, AttributeValue)> {
    match step {
        Step::Name(name) => Some(((*name).to_owned(), subtree.project(map.get(*name)?)?)),
        Step::Index(_) => None,
    }
}

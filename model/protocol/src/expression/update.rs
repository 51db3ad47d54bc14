//! Update expressions: the actions, and how they are read from the text (ITEM-015).
//!
//! ```text
//! update  := section+                        each of SET, REMOVE, ADD, DELETE at most once
//! SET     := path "=" value ("," ...)*       value := operand (("+" | "-") operand)? | "(" value ")"
//! REMOVE  := path ("," path)*
//! ADD     := path :value ("," ...)*          likewise DELETE
//! operand := path | :value | if_not_exists(path, operand) | list_append(operand, operand)
//! ```

use super::ExpressionKind;
use super::lexer::TokenKind;
use super::parser::{ErrorClass, Parser};
use super::path::{Path, check_disjoint};
use super::placeholders::Placeholders;
use crate::error::ServiceError;
use crate::value::AttributeValue;

/// Keywords, which cannot be used as attribute names.
const KEYWORDS: &[&str] = &["SET", "REMOVE", "ADD", "DELETE"];

/// The deepest nesting of function calls and parentheses.
const NESTING_MAX: usize = 150;

/// The actions of one update, in the order of the text.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Update<'a> {
    /// The actions, whose paths do not overlap.
    pub actions: Vec<Action<'a>>,
    /// The request parameter that the actions came from.
    pub notation: Notation,
}

/// The parameter that an update came from. Error messages depend on it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Notation {
    /// UpdateExpression
    #[default]
    Expression,
    /// AttributeUpdates
    Legacy,
}

/// A change at one path.
#[derive(Clone, Debug, PartialEq)]
pub struct Action<'a> {
    /// The path to change.
    pub path: Path<'a>,
    /// The change to apply.
    pub change: Change<'a>,
}

/// A change of one value.
#[derive(Clone, Debug, PartialEq)]
pub enum Change<'a> {
    /// SET assigns a value.
    Set(SetValue<'a>),
    /// REMOVE deletes the value.
    Remove,
    /// ADD increments a number or extends a set.
    Add(&'a AttributeValue),
    /// DELETE removes members from a set.
    Delete(&'a AttributeValue),
}

/// The right side of a SET action.
#[derive(Clone, Debug, PartialEq)]
pub enum SetValue<'a> {
    /// One operand.
    Operand(SetOperand<'a>),
    /// The sum of two numbers.
    Sum(SetOperand<'a>, SetOperand<'a>),
    /// The difference of two numbers.
    Difference(SetOperand<'a>, SetOperand<'a>),
}

/// An operand of SET. Paths refer to the item before the update.
#[derive(Clone, Debug, PartialEq)]
pub enum SetOperand<'a> {
    /// The item's value at a path, which must exist.
    Path(Path<'a>),
    /// A literal from the request.
    Value(&'a AttributeValue),
    /// `if_not_exists`: the item's value at the path, or the fallback operand if there is none.
    IfNotExists(Path<'a>, Box<SetOperand<'a>>),
    /// `list_append`: the concatenation of two lists.
    ListAppend(Box<[SetOperand<'a>; 2]>),
}

impl Change<'_> {
    /// The type descriptor of the written value, if it is known without the item.
    pub(crate) fn written_type(&self) -> Option<&'static str> {
        match self {
            Self::Set(SetValue::Operand(SetOperand::Value(value))) | Self::Add(value) => Some(value.descriptor()),
            Self::Set(SetValue::Operand(SetOperand::ListAppend(_))) => Some("L"),
            Self::Set(SetValue::Sum(..) | SetValue::Difference(..)) => Some("N"),
            Self::Set(SetValue::Operand(_)) | Self::Remove | Self::Delete(_) => None,
        }
    }
}

impl<'a> Update<'a> {
    /// Reads an update expression.
    ///
    /// # Errors
    /// A ValidationException with DynamoDB's message.
    pub fn parse(text: &'a str, placeholders: &mut Placeholders<'a>) -> Result<Self, ServiceError> {
        let mut parser = Parser::new(ExpressionKind::Update, text, placeholders)?;
        let mut update = Self::default();
        let mut seen_sections = [false; 4];
        while parser.peek() != TokenKind::End {
            parser.section(&mut seen_sections, &mut update.actions)?;
        }
        let paths: Vec<_> = update.paths().collect();
        if let Err(error) = check_disjoint(ExpressionKind::Update, &paths) {
            parser.record_service_error(ErrorClass::Paths, error);
        }
        parser.finish()?;
        Ok(update)
    }

    /// The paths that the update writes to.
    pub fn paths(&self) -> impl Iterator<Item = &Path<'a>> {
        self.actions.iter().map(|action| &action.path)
    }

    /// Whether all actions are REMOVE or DELETE. Such an update does not create a missing item (ITEM-015).
    pub fn only_removes(&self) -> bool {
        let removes = |action: &Action<'_>| matches!(action.change, Change::Remove | Change::Delete(_));
        !self.actions.is_empty() && self.actions.iter().all(removes)
    }

    /// Whether the update writes to this top-level attribute or into it.
    pub fn touches(&self, attribute: &str) -> bool {
        self.paths().any(|path| path.root == attribute)
    }
}

impl<'a> Parser<'a, '_> {
    /// Parses one SET, REMOVE, ADD or DELETE section into `actions`. `seen_sections` has one flag per entry of
    /// [`KEYWORDS`].
    fn section(&mut self, seen_sections: &mut [bool; 4], actions: &mut Vec<Action<'a>>) -> Result<(), ServiceError> {
        let section_entry = KEYWORDS.iter().zip(seen_sections).find(|(keyword, _)| self.at_keyword(keyword));
        let Some((keyword, was_seen)) = section_entry else {
            return Err(self.syntax_error());
        };
        if std::mem::replace(was_seen, true) {
            self.record_error(
                ErrorClass::Section,
                format_args!("The \"{keyword}\" section can only be used once in an update expression;"),
            );
        }
        self.advance();
        loop {
            let path = self.path(KEYWORDS)?;
            let change = match *keyword {
                "SET" => Change::Set(self.assignment()?),
                "REMOVE" => Change::Remove,
                "ADD" => Change::Add(self.add_or_delete_value("ADD")?),
                _ => Change::Delete(self.add_or_delete_value("DELETE")?),
            };
            actions.push(Action { path, change });
            if !self.eat(b',') {
                return Ok(());
            }
        }
    }

    fn assignment(&mut self) -> Result<SetValue<'a>, ServiceError> {
        if self.token_text() != "=" {
            return Err(self.syntax_error());
        }
        self.count_operator()?;
        self.advance();
        Ok(self.set_value()?.0)
    }

    /// Parses the right side of SET, and returns whether all of it is parenthesised. One pair of parentheses is
    /// allowed, around the whole value or around the first operand.
    fn set_value(&mut self) -> Result<(SetValue<'a>, bool), ServiceError> {
        if !self.at(b'(') {
            return Ok((self.sum()?, false));
        }
        self.depth += 1;
        if self.depth > NESTING_MAX {
            return Err(self.syntax_error());
        }
        self.advance();
        let (value, is_parenthesised) = self.set_value()?;
        if is_parenthesised {
            self.record_redundant_parentheses();
        }
        self.expect(b')')?;
        self.depth -= 1;
        let SetValue::Operand(first) = value else {
            return Ok((value, true));
        };
        let value = self.rest_of_sum(first)?;
        let is_all_parenthesised = matches!(value, SetValue::Operand(_));
        Ok((value, is_all_parenthesised))
    }

    fn sum(&mut self) -> Result<SetValue<'a>, ServiceError> {
        let first = self.set_operand()?;
        self.rest_of_sum(first)
    }

    fn rest_of_sum(&mut self, first: SetOperand<'a>) -> Result<SetValue<'a>, ServiceError> {
        let operator = match self.peek() {
            TokenKind::Punctuation(b'+') => "+",
            TokenKind::Punctuation(b'-') => "-",
            _ => return Ok(SetValue::Operand(first)),
        };
        self.count_operator()?;
        self.advance();
        let second = self.set_operand()?;
        for operand in [&first, &second] {
            self.check_operand(operator, operand, Some("N"));
        }
        Ok(if operator == "+" { SetValue::Sum(first, second) } else { SetValue::Difference(first, second) })
    }

    fn set_operand(&mut self) -> Result<SetOperand<'a>, ServiceError> {
        self.depth += 1;
        if self.depth > NESTING_MAX {
            return Err(self.syntax_error());
        }
        let operand = match self.peek() {
            TokenKind::Punctuation(b'(') => {
                self.advance();
                if self.at(b'(') {
                    self.record_redundant_parentheses();
                }
                let inner = self.set_operand()?;
                self.expect(b')')?;
                inner
            }
            TokenKind::ValueReference => SetOperand::Value(self.value()?),
            TokenKind::Word if self.peek_second() == TokenKind::Punctuation(b'(') => self.set_function()?,
            _ => SetOperand::Path(self.path(KEYWORDS)?),
        };
        self.depth -= 1;
        Ok(operand)
    }

    fn set_function(&mut self) -> Result<SetOperand<'a>, ServiceError> {
        let name = self.token_text();
        self.count_operator()?;
        self.advance();
        self.expect(b'(')?;
        let mut operands = vec![self.set_operand()?];
        while self.eat(b',') {
            operands.push(self.set_operand()?);
        }
        self.expect(b')')?;
        if !matches!(name, "if_not_exists" | "list_append") {
            let problem = match super::functions::operand_count(name) {
                Some(_) => "The function is not allowed in an update expression",
                None => "Invalid function name",
            };
            self.record_error(ErrorClass::UnknownFunction, format_args!("{problem}; function: {name}"));
        }
        let count = operands.len();
        let mut operands = operands.into_iter();
        let (Some(first), Some(second), None) = (operands.next(), operands.next(), operands.next()) else {
            self.record_wrong_operand_count(name, count);
            return Ok(SetOperand::Path(Path::attribute(name)));
        };
        match (name, first) {
            ("if_not_exists", SetOperand::Path(path)) => {
                self.check_operand(name, &second, None);
                Ok(SetOperand::IfNotExists(path, Box::new(second)))
            }
            ("if_not_exists", _) => {
                self.record_missing_path(name);
                Ok(second)
            }
            (_, first) => {
                for operand in [&first, &second] {
                    self.check_operand(name, operand, Some("L"));
                }
                Ok(SetOperand::ListAppend(Box::new([first, second])))
            }
        }
    }

    /// Records an error for a literal that is not of `expected_type`, or for a nested `list_append` (AWS record 13.5
    /// in `corpus/records`).
    fn check_operand(&mut self, operator: &str, operand: &SetOperand<'a>, expected_type: Option<&str>) {
        let kind = match operand {
            SetOperand::Value(value) => value.descriptor(),
            SetOperand::ListAppend(_) => return self.record_misused_function("list_append"),
            SetOperand::Path(_) | SetOperand::IfNotExists(..) => return,
        };
        if expected_type.is_some_and(|expected_type| kind != expected_type) {
            self.record_wrong_type(operator, kind);
        }
    }

    /// Reads the value of an ADD or DELETE action.
    fn add_or_delete_value(&mut self, section: &str) -> Result<&'a AttributeValue, ServiceError> {
        self.count_operator()?;
        let value = self.value()?;
        let kind = match value {
            AttributeValue::Ss(_) | AttributeValue::Ns(_) | AttributeValue::Bs(_) => {
                return Ok(value);
            }
            AttributeValue::N(_) if section == "ADD" => return Ok(value),
            AttributeValue::N(_) => "NUMBER",
            AttributeValue::S(_) => "STRING",
            AttributeValue::B(_) => "BINARY",
            AttributeValue::M(_) => "MAP",
            AttributeValue::L(_) => "LIST",
            AttributeValue::Bool(_) => "BOOL",
            AttributeValue::Null => "NULL",
        };
        self.record_error(
            ErrorClass::Operands,
            format_args!(
                "Incorrect operand type for operator or function; operator: {section}, operand type: {kind}, \
                 typeSet: ALLOWED_FOR_{section}_OPERAND"
            ),
        );
        Ok(value)
    }
}

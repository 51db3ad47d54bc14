//! The parser state shared by all kinds of expression: tokens, paths, values and errors.

use super::lexer::{Token, TokenKind, token_at};
use super::path::{Path, Step};
use super::placeholders::Placeholders;
use super::reserved_words::is_reserved;
use super::{EXPRESSION_BYTES_MAX, ExpressionKind, OPERATORS_MAX};
use crate::error::ServiceError;
use crate::value::{AttributeValue, NESTING_LEVELS_MAX};

/// Classes of non-syntax errors, most severe first. DynamoDB reports an error of the most severe class present.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ErrorClass {
    /// Redundant parentheses.
    Parentheses,
    UnknownFunction,
    MisusedFunction,
    /// A reserved word is used as an attribute name.
    Reserved,
    /// SET, REMOVE, ADD or DELETE occurs twice.
    Section,
    /// A `#name` or `:value` placeholder is not defined.
    Undefined,
    /// Document paths overlap, conflict or are nested too deeply.
    Paths,
    /// An operand is invalid, or the number of operands is wrong.
    Operands,
}

/// Stands in for an undefined value while the rest of the text is read.
static UNDEFINED_VALUE: AttributeValue = AttributeValue::Null;

/// A cursor over an expression's tokens. It keeps the most severe non-syntax error until the end of the text.
pub(super) struct Parser<'a, 'p> {
    pub(super) kind: ExpressionKind,
    text: &'a str,
    current: Token,
    /// The byte offset of the previous token, which syntax errors quote.
    previous_start: usize,
    placeholders: &'p mut Placeholders<'a>,
    recorded_error: Option<(ErrorClass, ServiceError)>,
    operator_count: usize,
    /// The number of parentheses and function calls that enclose the current token.
    pub(super) depth: usize,
}

impl<'a, 'p> Parser<'a, 'p> {
    /// Starts parsing. Rejects an empty or oversized expression.
    pub(super) fn new(
        kind: ExpressionKind,
        text: &'a str,
        placeholders: &'p mut Placeholders<'a>,
    ) -> Result<Self, ServiceError> {
        if text.len() > EXPRESSION_BYTES_MAX {
            return Err(kind.validation_error("Expression size has exceeded the maximum allowed size;"));
        }
        let current = token_at(text, 0);
        if current.kind == TokenKind::End {
            return Err(kind.validation_error("The expression can not be empty;"));
        }
        let previous_start = current.start;
        Ok(Self {
            kind,
            text,
            current,
            previous_start,
            placeholders,
            recorded_error: None,
            operator_count: 0,
            depth: 0,
        })
    }

    /// Requires the end of the text, then returns the recorded error, if any.
    pub(super) fn finish(self) -> Result<(), ServiceError> {
        if self.current.kind != TokenKind::End {
            return Err(self.syntax_error());
        }
        match self.recorded_error {
            Some((_, error)) => Err(error),
            None => Ok(()),
        }
    }

    pub(super) fn peek(&self) -> TokenKind {
        self.current.kind
    }

    pub(super) fn token_text(&self) -> &'a str {
        self.text.get(self.current.start..self.current.end).unwrap_or_default()
    }

    /// The token after the current one.
    pub(super) fn peek_second(&self) -> TokenKind {
        token_at(self.text, self.current.end).kind
    }

    pub(super) fn advance(&mut self) {
        self.previous_start = self.current.start;
        self.current = token_at(self.text, self.current.end);
    }

    /// Whether the current token is this punctuation.
    pub(super) fn at(&self, punctuation: u8) -> bool {
        self.current.kind == TokenKind::Punctuation(punctuation)
    }

    /// Consumes the punctuation if it is the current token.
    pub(super) fn eat(&mut self, punctuation: u8) -> bool {
        let is_present = self.at(punctuation);
        if is_present {
            self.advance();
        }
        is_present
    }

    pub(super) fn expect(&mut self, punctuation: u8) -> Result<(), ServiceError> {
        if self.eat(punctuation) { Ok(()) } else { Err(self.syntax_error()) }
    }

    /// Whether the current token is this keyword, ignoring case.
    pub(super) fn at_keyword(&self, keyword: &str) -> bool {
        self.current.kind == TokenKind::Word && self.token_text().eq_ignore_ascii_case(keyword)
    }

    /// A syntax error that quotes the current token and its two neighbours.
    pub(super) fn syntax_error(&self) -> ServiceError {
        let next = token_at(self.text, self.current.end);
        let token = if self.current.kind == TokenKind::End { "<EOF>" } else { self.token_text() };
        let end = if next.kind == TokenKind::End { self.current.end } else { next.end };
        let near = self.text.get(self.previous_start..end).unwrap_or_default();
        self.kind.validation_error(format_args!("Syntax error; token: \"{token}\", near: \"{near}\""))
    }

    /// Records a non-syntax error, unless an equally or more severe one is already recorded.
    pub(super) fn record_error(&mut self, class: ErrorClass, text: impl std::fmt::Display) {
        let error = self.kind.validation_error(text);
        self.record_service_error(class, error);
    }

    fn record_undefined(&mut self, class: ErrorClass, text: impl std::fmt::Display) {
        let error = self.kind.validation_error(text).citing("ITEM-056");
        self.record_service_error(class, error);
    }

    pub(super) fn record_service_error(&mut self, class: ErrorClass, error: ServiceError) {
        if self.recorded_error.as_ref().is_none_or(|(recorded_class, _)| class < *recorded_class) {
            self.recorded_error = Some((class, error));
        }
    }

    /// Counts an operator or function against the limit, which also bounds recursion.
    pub(super) fn count_operator(&mut self) -> Result<(), ServiceError> {
        self.operator_count += 1;
        if self.operator_count > OPERATORS_MAX {
            return Err(self.kind.validation_error(format_args!(
                "The expression contains too many operators; operator count: {}",
                self.operator_count
            )));
        }
        Ok(())
    }

    /// Reads `:value`.
    pub(super) fn value(&mut self) -> Result<&'a AttributeValue, ServiceError> {
        if self.current.kind != TokenKind::ValueReference {
            return Err(self.syntax_error());
        }
        let reference = self.token_text();
        let value = self.placeholders.value(reference);
        if value.is_none() {
            // In key conditions, undefined values and invalid operands rank equally, so the first is reported
            // (AWS record 14.12 in `corpus/records`).
            let class = match self.kind {
                ExpressionKind::KeyCondition => ErrorClass::Operands,
                _ => ErrorClass::Undefined,
            };
            self.record_undefined(
                class,
                format_args!(
                    "An expression attribute value used in expression is not defined; attribute value: {reference}"
                ),
            );
        }
        self.advance();
        Ok(value.unwrap_or(&UNDEFINED_VALUE))
    }

    /// Parses a document path. `keywords` are not allowed as attribute names.
    pub(super) fn path(&mut self, keywords: &[&str]) -> Result<Path<'a>, ServiceError> {
        let mut path = Path::attribute(self.path_name(keywords)?);
        loop {
            if self.eat(b'.') {
                path.steps.push(Step::Name(self.path_name(keywords)?));
            } else if self.eat(b'[') {
                path.steps.push(Step::Index(self.index()?));
                self.expect(b']')?;
            } else {
                let levels = path.steps.len() + 1;
                if levels > NESTING_LEVELS_MAX {
                    self.record_error(
                        ErrorClass::Paths,
                        format_args!("The document path has too many nesting levels; nesting levels: {levels}"),
                    );
                }
                return Ok(path);
            }
        }
    }

    fn path_name(&mut self, keywords: &[&str]) -> Result<&'a str, ServiceError> {
        let word = self.token_text();
        let name = match self.current.kind {
            TokenKind::Word => {
                if keywords.iter().any(|keyword| word.eq_ignore_ascii_case(keyword)) {
                    return Err(self.syntax_error());
                }
                // The documented list has SIZE, but the name of that function is accepted (AWS record 23.5 in
                // `corpus/records`).
                if is_reserved(word) && word != "size" {
                    self.record_error(
                        ErrorClass::Reserved,
                        format_args!("Attribute name is a reserved keyword; reserved keyword: {word}"),
                    );
                }
                word
            }
            TokenKind::NameReference => {
                let name = self.placeholders.name(word);
                if name.is_none() {
                    self.record_undefined(
                        ErrorClass::Undefined,
                        format_args!(
                            "An expression attribute name used in the document path is not defined; \
                             attribute name: {word}"
                        ),
                    );
                }
                name.unwrap_or(word)
            }
            _ => return Err(self.syntax_error()),
        };
        self.advance();
        Ok(name)
    }

    fn index(&mut self) -> Result<usize, ServiceError> {
        if self.current.kind != TokenKind::Digits {
            return Err(self.syntax_error());
        }
        let digits = self.token_text();
        let index = digits.parse::<i32>().ok().and_then(|index| usize::try_from(index).ok());
        if index.is_none() {
            self.record_error(
                ErrorClass::Operands,
                format_args!("List index is not within the allowable range; index: [{digits}]"),
            );
        }
        self.advance();
        Ok(index.unwrap_or(0))
    }
}

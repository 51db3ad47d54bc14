//! The syntax tree and the parser of conditions (ITEM-014).
//!
//! ```text
//! condition := term (AND term)* (OR ...)        AND binds tighter than OR, NOT tighter than AND
//! term      := NOT term | "(" condition ")" | comparison | function
//! comparison:= operand comparator operand | operand BETWEEN operand AND operand | operand IN "(" operands ")"
//! operand   := path | :value | function | "(" operand ")"
//! ```

pub use super::lexer::Comparator;
use super::lexer::TokenKind;
use super::parser::{ErrorClass, Parser};
use super::path::Path;
use super::placeholders::Placeholders;
use super::{ExpressionKind, IN_OPERANDS_MAX, functions};
use crate::error::ServiceError;
use crate::value::AttributeValue;

/// Keywords, which cannot be used as attribute names.
const KEYWORDS: &[&str] = &["AND", "OR", "NOT", "BETWEEN", "IN"];

/// The nesting limit, which prevents stack overflow. An expression within the limit of 300 operators nests no deeper
/// unless its parentheses are redundant.
const PARENTHESES_MAX: usize = 150;

/// A condition on one item.
#[derive(Clone, Debug, PartialEq)]
pub enum Condition<'a> {
    /// Both hold.
    And(Box<[Condition<'a>; 2]>),
    /// At least one holds.
    Or(Box<[Condition<'a>; 2]>),
    /// The inner condition does not hold.
    Not(Box<Condition<'a>>),
    /// A comparison of two operands.
    Compare(Comparator, Operand<'a>, Operand<'a>),
    /// The first operand lies between the other two, both included.
    Between(Box<[Operand<'a>; 3]>),
    /// The operand equals one of the listed operands.
    In(Operand<'a>, Vec<Operand<'a>>),
    /// `attribute_exists`
    Exists(Path<'a>),
    /// `attribute_not_exists`
    NotExists(Path<'a>),
    /// `attribute_type`: the value has the type with this descriptor.
    Type(Operand<'a>, &'a str),
    /// `begins_with`: a string or binary begins with another one.
    BeginsWith(Operand<'a>, Operand<'a>),
    /// `contains`: a string contains a substring, or a set or list contains an element.
    Contains(Operand<'a>, Operand<'a>),
}

/// An operand of a condition.
#[derive(Clone, Debug, PartialEq)]
pub enum Operand<'a> {
    /// The item's value at a path.
    Path(Path<'a>),
    /// A literal from ExpressionAttributeValues (`:value`).
    Value(&'a AttributeValue),
    /// `size`: how long or large a value is.
    Size(Box<Operand<'a>>),
}

/// A parsed term that may later be used as a condition or as an operand.
struct Term<'a> {
    node: Node<'a>,
    /// Whether the whole term was in parentheses.
    parenthesised: bool,
}

impl<'a> Term<'a> {
    /// A term without parentheses.
    fn bare(node: Node<'a>) -> Self {
        Self { node, parenthesised: false }
    }
}

enum Node<'a> {
    Operand(Operand<'a>),
    Condition(Condition<'a>),
    /// A function call that is valid only as a condition, with the function's name.
    Function(&'a str, Condition<'a>),
}

impl<'a> Condition<'a> {
    /// Reads a condition.
    ///
    /// # Errors
    /// A ValidationException with DynamoDB's message, which names the request parameter (`kind`).
    pub fn parse(
        kind: ExpressionKind,
        text: &'a str,
        placeholders: &mut Placeholders<'a>,
    ) -> Result<Self, ServiceError> {
        let mut parser = Parser::new(kind, text, placeholders)?;
        let term = parser.terms(Precedence::Or)?;
        let condition = parser.as_condition(term)?;
        parser.finish()?;
        Ok(condition)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Precedence {
    Or,
    And,
    Not,
}

impl<'a> Parser<'a, '_> {
    /// Parses terms joined by operators of at least this precedence.
    fn terms(&mut self, min_precedence: Precedence) -> Result<Term<'a>, ServiceError> {
        let mut left = self.term()?;
        loop {
            let (precedence, right_precedence) = if self.at_keyword("AND") {
                (Precedence::And, Precedence::Not)
            } else if self.at_keyword("OR") {
                (Precedence::Or, Precedence::And)
            } else {
                return Ok(left);
            };
            if precedence < min_precedence {
                return Ok(left);
            }
            let first = self.as_condition(left)?;
            self.count_operator()?;
            self.advance();
            let second = self.terms(right_precedence)?;
            let both = Box::new([first, self.as_condition(second)?]);
            let joined = if precedence == Precedence::And { Condition::And(both) } else { Condition::Or(both) };
            left = Term::bare(Node::Condition(joined));
        }
    }

    fn term(&mut self) -> Result<Term<'a>, ServiceError> {
        let mut negations = 0usize;
        while self.at_keyword("NOT") {
            self.count_operator()?;
            self.advance();
            negations += 1;
        }
        let term = if self.at(b'(') { self.parentheses()? } else { Term::bare(self.primary()?) };
        let mut term = self.comparison(term)?;
        for _ in 0..negations {
            let inner = self.as_condition(term)?;
            term = Term::bare(Node::Condition(Condition::Not(Box::new(inner))));
        }
        Ok(term)
    }

    /// Parses a parenthesised term.
    fn parentheses(&mut self) -> Result<Term<'a>, ServiceError> {
        self.depth += 1;
        if self.depth > PARENTHESES_MAX {
            return Err(self.kind.validation_error(functions::REDUNDANT_PARENTHESES));
        }
        self.expect(b'(')?;
        let inner = self.terms(Precedence::Or)?;
        if inner.parenthesised {
            self.record_redundant_parentheses();
        }
        self.expect(b')')?;
        self.depth -= 1;
        Ok(Term { node: inner.node, parenthesised: true })
    }

    /// Reads the rest of a comparison whose left side was read; a term without comparator stays as it is.
    fn comparison(&mut self, left: Term<'a>) -> Result<Term<'a>, ServiceError> {
        let token = self.peek();
        let is_between = self.at_keyword("BETWEEN");
        let is_in = self.at_keyword("IN");
        if !(is_between || is_in || matches!(token, TokenKind::Comparator(_))) {
            return Ok(left);
        }
        let left = match left.node {
            Node::Condition(_) => return Err(self.syntax_error()),
            node => self.as_operand(node),
        };
        self.count_operator()?;
        self.advance();
        let condition = if let TokenKind::Comparator(comparator) = token {
            let right = self.operand()?;
            functions::check_comparison(self, comparator, &left, &right);
            Condition::Compare(comparator, left, right)
        } else if is_between {
            let lower = self.operand()?;
            if !self.at_keyword("AND") {
                return Err(self.syntax_error());
            }
            self.advance();
            let operands = Box::new([left, lower, self.operand()?]);
            functions::check_between(self, &operands);
            Condition::Between(operands)
        } else {
            Condition::In(left, self.in_operands()?)
        };
        Ok(Term::bare(Node::Condition(condition)))
    }

    /// Reads the list after IN.
    fn in_operands(&mut self) -> Result<Vec<Operand<'a>>, ServiceError> {
        let operands = self.arguments()?;
        if operands.len() > IN_OPERANDS_MAX {
            let count = operands.len();
            self.record_error(
                ErrorClass::Operands,
                format_args!("The IN operator is provided with too many operands; number of operands: {count}"),
            );
        }
        Ok(operands)
    }

    /// Reads operands in parentheses, at least one.
    fn arguments(&mut self) -> Result<Vec<Operand<'a>>, ServiceError> {
        self.expect(b'(')?;
        let mut operands = vec![self.operand()?];
        while self.eat(b',') {
            operands.push(self.operand()?);
        }
        self.expect(b')')?;
        Ok(operands)
    }

    fn operand(&mut self) -> Result<Operand<'a>, ServiceError> {
        let mut parentheses = 0usize;
        while self.eat(b'(') {
            parentheses += 1;
        }
        if parentheses > 1 {
            self.record_redundant_parentheses();
        }
        let node = self.primary()?;
        for _ in 0..parentheses {
            self.expect(b')')?;
        }
        Ok(self.as_operand(node))
    }

    /// Reads a path, a value or a function.
    fn primary(&mut self) -> Result<Node<'a>, ServiceError> {
        match self.peek() {
            TokenKind::ValueReference => Ok(Node::Operand(Operand::Value(self.value()?))),
            TokenKind::Word if self.peek_second() == TokenKind::Punctuation(b'(') => self.function(),
            _ => Ok(Node::Operand(Operand::Path(self.path(KEYWORDS)?))),
        }
    }

    fn function(&mut self) -> Result<Node<'a>, ServiceError> {
        let name = self.token_text();
        if KEYWORDS.iter().any(|keyword| name.eq_ignore_ascii_case(keyword)) {
            return Err(self.syntax_error());
        }
        self.count_operator()?;
        self.depth += 1;
        if self.depth > PARENTHESES_MAX {
            return Err(self.kind.validation_error(functions::REDUNDANT_PARENTHESES));
        }
        self.advance();
        let operands = self.arguments()?;
        self.depth -= 1;
        Ok(match functions::call(self, name, operands) {
            functions::Call::Operand(operand) => Node::Operand(operand),
            functions::Call::Condition(condition) => Node::Function(name, condition),
        })
    }

    /// Converts a term to a condition. An operand is an error here.
    fn as_condition(&mut self, term: Term<'a>) -> Result<Condition<'a>, ServiceError> {
        match term.node {
            Node::Condition(condition) | Node::Function(_, condition) => Ok(condition),
            Node::Operand(Operand::Size(operand)) => {
                self.record_misused_function("size");
                // A dummy condition, so that parsing can continue.
                Ok(Condition::Type(*operand, ""))
            }
            Node::Operand(_) => Err(self.syntax_error()),
        }
    }

    /// Converts a node to an operand. A condition function is an error here.
    fn as_operand(&mut self, node: Node<'a>) -> Operand<'a> {
        match node {
            Node::Operand(operand) => operand,
            Node::Function(name, _) => {
                self.record_misused_function(name);
                Operand::Path(Path::attribute(name))
            }
            // Unreachable: callers never pass a condition here.
            Node::Condition(_) => Operand::Path(Path::attribute("")),
        }
    }
}

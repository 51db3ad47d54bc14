//! Tests of the import parsers.
#![cfg(test)]

mod compressions;
mod csv;
mod limits;
mod lines;
mod source;

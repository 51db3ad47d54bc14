//! `lookback verify-export` on exports in a folder: sound ones, damaged ones, and one against another.
mod against;
mod chains;
mod command;
mod copies;
mod damage;
mod exports;
mod s3;
mod sound;
mod tables;

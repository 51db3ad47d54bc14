//! `lookback verify-export` on exports in a folder: intact ones, damaged ones, and comparisons of
//! two.
mod against;
mod chains;
mod command;
mod copies;
mod damage;
mod exports;
mod s3;
mod sound;
mod tables;
mod unread;

//! Numbers with their noun.

use std::fmt::Display;

/// A count with its noun, such as "1 item" or "2 items". The noun must form its plural with "s".
pub fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    let ending = if count == "1" { "" } else { "s" };
    format!("{count} {noun}{ending}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_takes_the_singular() {
        let texts = [0, 1, 11].map(|count| counted(count, "seed"));
        assert_eq!(texts, ["0 seeds", "1 seed", "11 seeds"]);
    }
}

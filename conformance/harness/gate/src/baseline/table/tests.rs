//! A wrong place is a sign and the letters of its address: `-a` is a missing item, `~av` a changed attribute, `+ax` a
//! stray one, `?a` a part of a result set, `=c` a derived item or field, and `.f` any other field.

use super::*;

fn result(places: &str) -> Checked<(), ()> {
    let mut result = Checked::default();
    for (sign, address) in places.split_whitespace().map(|it| it.split_at(1)) {
        let row = match sign {
            "?" => BaselineRow::ResultSet,
            "=" => BaselineRow::Derived,
            "." => BaselineRow::Field,
            _ => BaselineRow::Item {
                depth: 1,
                damage: match sign {
                    "-" => Damage::Missing,
                    "~" => Damage::Changed,
                    _ => Damage::Other,
                },
            },
        };
        result.add(address.chars().map(String::from).collect(), row, (), ());
    }
    result
}

#[test]
fn each_row_decides_by_itself() {
    for (baseline, change, is_worse) in [
        ("~ax ~bx ~cx", "-c", true),
        ("~cx", "-c", true),
        ("~ax ~bx -c", "-b", true),
        ("-a -b", "-c", true),
        ("-a -b", "-b ~ax", false),
        ("+ax +ay", "-av", true),
        ("+ax +ay", "~av", true),
        ("+avx -avy", "-avz", true),
        ("~av", "-avz", false),
        ("+ax +bx", "+cx", false),
        ("+ax", "+bx +cx", true),
        ("~ax ~ay ~az", "~av ~bv", true),
        ("~av ~bv", "+ax +ay +az", false),
        ("~av ~bv", "~ax", true),
        ("~ax", "~ax ~ay", true),
        ("~", "-b -c", false),
        ("", "=a", true),
        ("=a", "=a =b", true),
        ("~ax", "~ax =b", true),
        ("~ax", "=a", false),
        ("~ax ~bx", "=c", false),
        ("~ax", "=b =c", false),
        ("~ax", "=b -c", true),
        ("=a", "-a", false),
        ("=av", "-a", true),
        ("=a", ".", true),
        ("=a +b", "-a +b +c", false),
        ("=a +b", "+b +c", false),
        ("=a +b", "=a +b +c", true),
        ("=a +b", "+b -c", true),
        ("=a", "+c", true),
        ("", "?a", true),
        ("?a", "?b ?c ?d", false),
        ("?a", ".", false),
        ("-a", ".", true),
        (".c", "?a ?c", true),
        ("?a", "?b =c", false),
        ("?a", "?a =c", true),
        ("?a", "?b .f", true),
        ("-a .f .g", ".h", true),
        (".f", ".fg", false),
        (".", "-a ?b .f", false),
    ] {
        let first @ [before, now] = [&result(baseline), &result(change)];
        let standing = now.beside(Some(before), ()).map(|it| it.0);
        let recurs = now.badness_beyond(first, ()) > before.badness_beyond(first, ());
        assert_eq!([standing == Some(BaselineStanding::Worse), recurs], [is_worse; 2], "{baseline} -> {change}");
    }
}

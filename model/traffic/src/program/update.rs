//! Generates random update expressions.

use serde_json::json;

use super::generator::Generator;
use super::placeholders::Placeholders;
use super::tables::TablePlan;
use super::value::Type;

impl Generator<'_> {
    /// An update expression with some of the sections SET, REMOVE, ADD and DELETE. Its paths do not overlap, unless it
    /// is deliberately malformed.
    pub fn update(&mut self, placeholders: &mut Placeholders, table: &TablePlan) -> String {
        if self.should_malform() {
            return self.malformed_update(placeholders, table);
        }
        let mut top_level_names: Vec<String> = Vec::new();
        let (mut set, mut remove, mut add, mut delete) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for _ in 0..self.between(1, 4) {
            let (path, kind) = self.path(placeholders);
            let top_level_name: String = path.chars().take_while(|character| !matches!(character, '.' | '[')).collect();
            if top_level_names.contains(&top_level_name) {
                continue;
            }
            top_level_names.push(top_level_name);
            let nested = path.contains(['.', '[']);
            match (self.between(0, 9), kind) {
                (0..=1, _) => remove.push(path),
                (2..=3, Type::N | Type::Ss | Type::Ns | Type::Bs) if !nested => {
                    let value = self.value(kind);
                    add.push(format!("{path} {}", placeholders.value(value)));
                }
                (4, Type::Ss | Type::Ns | Type::Bs) => {
                    let value = self.value(kind);
                    delete.push(format!("{path} {}", placeholders.value(value)));
                }
                _ => {
                    let operand = self.set_operand(placeholders, &path, kind);
                    set.push(format!("{path} = {operand}"));
                    // A service that stores the value once shows a later change of it in both places.
                    if matches!(kind, Type::M | Type::L) && !nested && set.len() == 1 {
                        set.push(format!("twin = {operand}"));
                    }
                }
            }
        }
        let sections = [("SET", set), ("REMOVE", remove), ("ADD", add), ("DELETE", delete)];
        let mut parts: Vec<String> = sections
            .into_iter()
            .filter(|(_, actions)| !actions.is_empty())
            .map(|(keyword, actions)| format!("{keyword} {}", actions.join(", ")))
            .collect();
        if self.chance_per_mille(200) {
            parts.reverse();
        }
        parts.join(" ")
    }

    /// The right-hand side of a SET action.
    fn set_operand(&mut self, placeholders: &mut Placeholders, path: &str, kind: Type) -> String {
        let value = placeholders.value(self.value(kind));
        match (self.between(0, 9), kind) {
            (0, Type::N) => format!("{path} + {value}"),
            (1, Type::N) => format!("{value} - {path}"),
            (2, Type::N) => format!("if_not_exists({path}, {value}) + {value}"),
            (3, _) => format!("if_not_exists({path}, {value})"),
            (4..=5, Type::L) => format!("list_append({path}, {value})"),
            (6, Type::L) => format!("list_append(if_not_exists({path}, {value}), {value})"),
            (7, _) => {
                placeholders.remove_value(&value);
                self.path(placeholders).0
            }
            _ => value,
        }
    }

    fn malformed_update(&mut self, placeholders: &mut Placeholders, table: &TablePlan) -> String {
        let key = self.key_name(table);
        let mut value = |generator: &mut Self| placeholders.value(generator.value(Type::N));
        match self.between(0, 22) {
            0 => String::new(),
            1 => format!("SET {key} = {}", value(self)),
            2 => format!("REMOVE {key}"),
            3 => format!("SET n = {0}, n = {0}", value(self)),
            4 => format!("SET m = {0} REMOVE m.k", value(self)),
            5 => format!("SET n = {0} SET s = {0}", value(self)),
            6 => "SET n".to_owned(),
            7 => "REMOVE".to_owned(),
            8 => format!("n = {}", value(self)),
            9 => format!("SET n = {},", value(self)),
            10 => format!("ADD n = {}", value(self)),
            11 => format!("ADD s {}", placeholders.value(json!({ "S": "a" }))),
            12 => format!("DELETE ss {}", value(self)),
            13 => "SET n = :none".to_owned(),
            14 => format!("SET n = {0} + {0} + {0}", value(self)),
            15 => format!("SET n = s + {}", value(self)),
            16 => format!("SET n = list_append(n, {})", value(self)),
            17 => format!("SET n = if_not_exists({0}, {0})", value(self)),
            18 => format!("SET n = size(s) + {}", value(self)),
            19 => format!("SET absent.k = {}", value(self)),
            20 => format!("SET l[0] = {0}, l[1] = {0}, l[7] = {0}", value(self)),
            21 => format!("ADD n {0} DELETE n {0}", value(self)),
            _ => format!("set n = {} remove s", value(self)),
        }
    }
}

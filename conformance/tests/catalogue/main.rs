//! The catalogue on the model, without the cases that have many or large items.

mod run;

fn main() {
    run::on_the_model(|case| !run::is_large(case));
}

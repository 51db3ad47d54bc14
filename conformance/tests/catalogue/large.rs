//! The cases of the catalogue that have many or large items, on the model.

mod run;

fn main() {
    run::on_the_model(run::is_large);
}

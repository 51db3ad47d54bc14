//! Resolves public paths to definitions, through re-exports and type aliases, across the crates of the workspace.
//!
//! Rustdoc's ids are local to one crate, so a definition is identified by the path at which it is written.

use std::collections::{BTreeMap, BTreeSet};

use rustdoc_types::{
    Crate, GenericArg, GenericArgs, GenericParamDef, GenericParamDefKind, Id, Item, ItemEnum,
    StructKind, Type, TypeAlias,
};

/// The paths of the definitions that a path refers to. There can be several: an alias refers both to itself and to its
/// target, and a function may share its name with a module.
pub type Definitions = BTreeSet<String>;

/// The public names of the current workspace.
#[derive(Default)]
pub struct Names<'a> {
    /// The names of the workspace's crates.
    pub crates: BTreeSet<&'a str>,
    /// Modules, structs and type aliases, keyed by the path of their definition.
    items: BTreeMap<String, (&'a Crate, &'a Item)>,
    definitions_by_public_path: BTreeMap<String, Definitions>,
    /// The definitions that some public path leads to.
    nameable: Definitions,
}

impl<'a> Names<'a> {
    pub fn new(crates: &'a [Crate]) -> Self {
        let mut names = Self::default();
        for krate in crates {
            names
                .crates
                .extend(krate.index[&krate.root].name.as_deref());
            for item in krate.index.values() {
                if let ItemEnum::Module(_) | ItemEnum::Struct(_) | ItemEnum::TypeAlias(_) =
                    item.inner
                    && let Some(definition) = definition(krate, item.id)
                {
                    names.items.insert(definition, (krate, item));
                }
            }
        }
        for name in names.crates.clone() {
            names.add_public_path(name, name, &[]);
        }
        names.nameable = names
            .definitions_by_public_path
            .values()
            .flatten()
            .cloned()
            .collect();
        names
    }

    /// What users get by writing `path`, which may end in a field, variant or method. Empty if they cannot write it.
    pub fn resolve(&self, path: &str) -> Definitions {
        if let Some(definitions) = self.definitions_by_public_path.get(path) {
            return definitions.clone();
        }
        let Some((parent, member)) = path.rsplit_once("::") else {
            return Definitions::new();
        };
        let owners = self.resolve(parent).into_iter();
        owners
            .filter(|owner| self.module(owner).is_none())
            .map(|owner| format!("{owner}::{member}"))
            .collect()
    }

    /// Whether some public path leads to the definition.
    pub fn is_nameable(&self, definition: &str) -> bool {
        self.nameable.contains(definition)
    }

    /// The definition and, if it is an alias that only renames, the types behind it.
    pub fn with_alias_targets(&self, definition: &str) -> Definitions {
        std::iter::successors(Some(definition.to_owned()), |alias| {
            self.alias_target(alias)
        })
        .collect()
    }

    /// Records a public path and all paths below it. `ancestors` holds the enclosing modules, to detect re-export cycles.
    fn add_public_path(&mut self, path: &str, definition: &str, ancestors: &[&str]) {
        let definitions = self.with_alias_targets(definition);
        self.definitions_by_public_path
            .entry(path.to_owned())
            .or_default()
            .extend(definitions);
        if let Some((krate, ids)) = self.module(definition)
            && !ancestors.contains(&definition)
        {
            for (name, child) in self.exports(krate, ids, &[]) {
                self.add_public_path(
                    &format!("{path}::{name}"),
                    &child,
                    &[ancestors, &[definition]].concat(),
                );
            }
        }
    }

    fn module(&self, definition: &str) -> Option<(&'a Crate, &'a [Id])> {
        let (krate, item) = self.items.get(definition)?;
        as_module(krate, item)
    }

    /// The name and definition of each public item of a module. `open_globs` holds the `pub use ...::*` items that are
    /// being expanded, to detect cycles.
    fn exports(
        &self,
        krate: &'a Crate,
        ids: &[Id],
        open_globs: &[&Item],
    ) -> Vec<(&'a str, String)> {
        let (mut explicit, mut globbed) = (Vec::new(), Vec::new());
        for item in ids.iter().filter_map(|id| krate.index.get(id)) {
            match &item.inner {
                ItemEnum::Use(import) if import.is_glob => {
                    let source = import.id.and_then(|id| match krate.index.get(&id) {
                        Some(local) => as_module(krate, local),
                        None => self.module(&definition(krate, id)?),
                    });
                    if let Some((krate, ids)) = source
                        && !open_globs.contains(&item)
                    {
                        globbed.extend(self.exports(krate, ids, &[open_globs, &[item]].concat()));
                    }
                }
                ItemEnum::Use(import) => {
                    let target = import.id.and_then(|id| definition(krate, id));
                    explicit.extend(target.map(|target| (import.name.as_str(), target)));
                }
                _ => explicit.extend(item.name.as_deref().zip(definition(krate, item.id))),
            }
        }
        globbed.retain(|(name, _)| explicit.iter().all(|(shadowing, _)| shadowing != name));
        [explicit, globbed].concat()
    }

    /// The target of an alias, if the alias can stand in for it everywhere. An alias provides neither a constructor nor
    /// importable variants, so it cannot replace an enum, a unit struct, or a tuple struct whose fields are all public.
    fn alias_target(&self, alias: &str) -> Option<String> {
        let (krate, item) = self.items.get(alias)?;
        let ItemEnum::TypeAlias(TypeAlias {
            type_: Type::ResolvedPath(path),
            generics,
        }) = &item.inner
        else {
            return None;
        };
        let target = definition(krate, path.id)?;
        let target_generics = match &self.items.get(&target)?.1.inner {
            ItemEnum::TypeAlias(it) => &it.generics,
            ItemEnum::Struct(it) => match &it.kind {
                StructKind::Plain { .. } => &it.generics,
                StructKind::Tuple(fields) if fields.contains(&None) => &it.generics,
                _ => return None,
            },
            _ => return None,
        };
        let arguments = match path.args.as_deref() {
            Some(GenericArgs::AngleBracketed { args, .. }) => args.as_slice(),
            _ => &[],
        };
        let parameters = generics.params.iter();
        let forwards_parameters = parameters
            .clone()
            .map(|parameter| Some(&parameter.name))
            .eq(arguments.iter().map(parameter_name));
        let keeps_defaults = parameters
            .map(default_of)
            .eq(target_generics.params.iter().map(default_of));
        (forwards_parameters && keeps_defaults).then_some(target)
    }
}

/// The path at which the item is defined.
fn definition(krate: &Crate, id: Id) -> Option<String> {
    Some(krate.paths.get(&id)?.path.join("::"))
}

fn as_module<'a>(krate: &'a Crate, item: &'a Item) -> Option<(&'a Crate, &'a [Id])> {
    match &item.inner {
        ItemEnum::Module(module) => Some((krate, &module.items)),
        _ => None,
    }
}

fn parameter_name(argument: &GenericArg) -> Option<&String> {
    match argument {
        GenericArg::Lifetime(name) | GenericArg::Type(Type::Generic(name)) => Some(name),
        GenericArg::Const(constant) => Some(&constant.expr),
        _ => None,
    }
}

/// The default type or the default constant of a parameter.
fn default_of(parameter: &GenericParamDef) -> (Option<&Type>, Option<&String>) {
    match &parameter.kind {
        GenericParamDefKind::Type { default, .. } => (default.as_ref(), None),
        GenericParamDefKind::Const { default, .. } => (None, default.as_ref()),
        GenericParamDefKind::Lifetime { .. } => (None, None),
    }
}

//! Reads the modules of the library and of its internal crates from their source files, and finds the item that a path names.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use syn::{Attribute, Ident, Item, UseTree, Visibility};

/// The names of a module or an item, from the root of the library. A path in an internal crate begins with its name.
pub(super) type ItemPath = Vec<String>;

/// What the name of an internal crate has before the name of its folder.
pub(super) const INTERNAL: &str = "rce_";

/// How many `use` declarations are followed in a row. Modules may import each other with `*`.
const MAX_DEPTH: usize = 8;

/// The items of each module.
pub(super) struct Modules(pub(super) BTreeMap<ItemPath, Vec<Item>>);

/// One name that a `use` declaration imports. The name of a glob import is `*`.
pub(super) struct Import {
    pub(super) name: String,
    pub(super) path: ItemPath,
}

impl Modules {
    /// Reads `lib.rs` in this directory and in its folders, and all their modules except those of tests.
    pub(super) fn read(source: &Path) -> Self {
        let mut modules = Self(BTreeMap::new());
        modules.add(source, Vec::new(), parse_file(&source.join("lib.rs")));

        for entry in fs::read_dir(source).unwrap().map(Result::unwrap) {
            let root = entry.path().join("lib.rs");
            let name = format!("{INTERNAL}{}", entry.file_name().display());
            if root.exists() {
                modules.add(&entry.path(), vec![name], parse_file(&root));
            }
        }

        modules
    }

    fn add(&mut self, directory: &Path, path: ItemPath, items: Vec<Item>) {
        for item in &items {
            let Item::Mod(module) = item else { continue };
            if has_attribute(&module.attrs, "cfg", "test") {
                continue;
            }

            let name = module.ident.to_string();
            let content = match &module.content {
                Some((_, content)) => content.clone(),
                None => parse_file(&directory.join(format!("{name}.rs"))),
            };
            self.add(&directory.join(&name), append(&path, &name), content);
        }

        self.0.insert(path, items);
    }

    /// The items that are defined at a path. A module and a function can have the same name.
    pub(super) fn find_items(&self, path: &[String]) -> Vec<&Item> {
        let Some((name, module)) = path.split_last() else { return Vec::new() };
        let items = self.0.get(module).into_iter().flatten();
        items.filter(|item| describe_item(item).is_some_and(|(ident, ..)| ident == name)).collect()
    }

    /// Where the item is defined that a path names inside a module; `None` for an item of a third party.
    pub(super) fn resolve(&self, module: &[String], path: &[String]) -> Option<ItemPath> {
        self.resolve_within(module, path, MAX_DEPTH)
    }

    fn resolve_within(&self, module: &[String], path: &[String], depth: usize) -> Option<ItemPath> {
        let mut found = module.to_vec();
        for name in path {
            match name.as_str() {
                "crate" => found.retain(|name| name.starts_with(INTERNAL)),
                _ if name.starts_with(INTERNAL) => found = vec![name.clone()],
                "super" => found.truncate(found.len() - 1),
                "self" => {}
                _ => found = self.resolve_name(&found, name, depth.checked_sub(1)?)?,
            }
        }
        Some(found)
    }

    fn resolve_name(&self, module: &[String], name: &str, depth: usize) -> Option<ItemPath> {
        let path = append(module, name);
        if !self.find_items(&path).is_empty() {
            return Some(path);
        }

        let mut imports = Vec::new();
        for item in self.0.get(module)? {
            if let Item::Use(declaration) = item {
                imports.extend(list_imports(&declaration.tree));
            }
        }

        if let Some(import) = imports.iter().find(|import| import.name == name) {
            return self.resolve_within(module, &import.path, depth);
        }

        let mut globs = imports.iter().filter(|import| import.name == "*" && import.path[0] != name);
        globs.find_map(|glob| self.resolve_within(module, &append(&glob.path, name), depth))
    }
}

fn parse_file(file: &Path) -> Vec<Item> {
    let text = fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    syn::parse_file(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display())).items
}

pub(super) fn append(path: &[String], name: impl ToString) -> ItemPath {
    [path, &[name.to_string()]].concat()
}

pub(super) fn list_imports(tree: &UseTree) -> Vec<Import> {
    match tree {
        UseTree::Name(one) => vec![Import { name: one.ident.to_string(), path: vec![one.ident.to_string()] }],
        UseTree::Rename(one) => {
            vec![Import { name: one.rename.to_string(), path: vec![one.ident.to_string()] }]
        }
        UseTree::Glob(_) => vec![Import { name: "*".to_owned(), path: Vec::new() }],
        UseTree::Group(group) => group.items.iter().flat_map(list_imports).collect(),
        UseTree::Path(parent) => {
            let mut imports = list_imports(&parent.tree);
            for import in &mut imports {
                import.path.insert(0, parent.ident.to_string());
                if import.name == "self" {
                    import.name = parent.ident.to_string();
                }
            }
            imports
        }
    }
}

/// Name, visibility and attributes of an item that has a name.
pub(super) fn describe_item(item: &Item) -> Option<(&Ident, &Visibility, &[Attribute])> {
    Some(match item {
        Item::Const(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Enum(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Fn(it) => (&it.sig.ident, &it.vis, &it.attrs),
        Item::Mod(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Static(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Struct(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Trait(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Type(it) => (&it.ident, &it.vis, &it.attrs),
        _ => return None,
    })
}

/// The arguments of all attributes with this name: `Clone` and `Debug` of `#[derive(Clone, Debug)]`.
pub(super) fn list_arguments(attributes: &[Attribute], name: &str) -> Vec<String> {
    let mut arguments = Vec::new();
    for list in attributes.iter().filter_map(|attribute| attribute.meta.require_list().ok()) {
        if list.path.is_ident(name) {
            let text = list.tokens.to_string().replace(' ', "");
            arguments.extend(text.split_terminator(',').map(str::to_owned));
        }
    }
    arguments
}

pub(super) fn has_attribute(attributes: &[Attribute], name: &str, argument: &str) -> bool {
    list_arguments(attributes, name).iter().any(|found| found == argument)
}

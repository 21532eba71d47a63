//! Lists the items that users of a crate can see, one line each.
//!
//! | item | line |
//! |---|---|
//! | module, type, function, constant | `model::slots::SlotSet` |
//! | method, variant | `model::slots::SlotSet::len` |
//! | field | `model::address::Address.port` |
//! | trait of a type | `model::slots::SlotSet: Clone` |

use std::collections::{BTreeMap, BTreeSet};

use syn::{
    Attribute, Fields, GenericArgument, ImplItem, Item, ItemImpl, ItemUse, PathArguments, Type, Visibility,
};

use super::modules::{
    INTERNAL, ItemPath, Modules, append, describe_item, has_attribute, list_arguments, list_imports,
};

struct Listing<'a> {
    modules: &'a Modules,
    lines: BTreeSet<String>,
    /// The public paths of each item, by the path of its definition.
    public_paths: BTreeMap<ItemPath, Vec<String>>,
}

pub(super) fn list_public_items(modules: &Modules) -> BTreeSet<String> {
    let mut listing = Listing { modules, lines: BTreeSet::new(), public_paths: BTreeMap::new() };
    listing.add_module(&[], "");

    for (module, items) in &modules.0 {
        for item in items {
            if let Item::Impl(block) = item {
                listing.add_impl(module, block);
            }
        }
    }

    listing.lines
}

impl Listing<'_> {
    /// Adds the content of a module, whose items users reach with this prefix.
    fn add_module(&mut self, module: &[String], prefix: &str) {
        for item in &self.modules.0[module] {
            match (item, describe_item(item)) {
                (_, Some((name, visibility, attributes))) if is_public(visibility, attributes) => {
                    self.add_item(item, append(module, name), &format!("{prefix}{name}"));
                }
                (Item::Use(declaration), _) if is_public_reexport(module, declaration) => {
                    self.add_reexports(module, declaration, prefix);
                }
                // `log_messages!` is the only macro that defines public items. Their rows begin with `pub CONSTANT =`.
                (Item::Macro(call), _) if call.mac.path.is_ident("log_messages") => {
                    let tokens = Vec::from_iter(call.mac.tokens.clone().into_iter().map(|it| it.to_string()));
                    let names = tokens
                        .windows(3)
                        .filter(|row| row[0] == "pub" && row[2] == "=")
                        .map(|row| row[1].as_str());
                    self.lines.extend(names.chain(["LOG_MESSAGES"]).map(|name| format!("{prefix}{name}")));
                }
                _ => {}
            }
        }
    }

    fn add_reexports(&mut self, module: &[String], declaration: &ItemUse, prefix: &str) {
        for import in list_imports(&declaration.tree) {
            let path = format!("{prefix}{}", import.name);
            let is_glob = import.name == "*";
            let definition = if is_glob { None } else { self.modules.resolve(module, &import.path) };
            let Some(definition) = definition else {
                self.lines.insert(path);
                continue;
            };

            for item in self.modules.find_items(&definition) {
                let Some((_, visibility, attributes)) = describe_item(item) else { continue };
                if is_public(visibility, attributes) {
                    self.add_item(item, definition.clone(), &path);
                }
            }
        }
    }

    fn add_item(&mut self, item: &Item, definition: ItemPath, path: &str) {
        self.lines.insert(path.to_owned());
        match item {
            Item::Mod(_) => self.add_module(&definition, &format!("{path}::")),
            Item::Struct(item) => {
                self.add_derived_traits(&item.attrs, path);
                self.add_fields(&item.fields, path, false);
            }
            Item::Enum(item) => {
                self.add_derived_traits(&item.attrs, path);
                for variant in item.variants.iter().filter(|variant| !is_hidden(&variant.attrs)) {
                    let path = format!("{path}::{}", variant.ident);
                    self.add_fields(&variant.fields, &path, true);
                    self.lines.insert(path);
                }
            }
            _ => {}
        }
        self.public_paths.entry(definition).or_default().push(path.to_owned());
    }

    fn add_derived_traits(&mut self, attributes: &[Attribute], path: &str) {
        for derived in list_arguments(attributes, "derive") {
            self.lines.insert(format!("{path}: {}", derived.rsplit(':').next().unwrap()));
        }
    }

    fn add_fields(&mut self, fields: &Fields, path: &str, are_all_public: bool) {
        for (index, field) in fields.iter().enumerate() {
            if is_public(&field.vis, &field.attrs) || (are_all_public && !is_hidden(&field.attrs)) {
                let name = field.ident.as_ref().map_or_else(|| index.to_string(), ToString::to_string);
                self.lines.insert(format!("{path}.{name}"));
            }
        }
    }

    fn add_impl(&mut self, module: &[String], block: &ItemImpl) {
        let Type::Path(own_type) = &*block.self_ty else { return };
        let definition = self.modules.resolve(module, &list_names(&own_type.path));
        let Some(paths) = definition.and_then(|definition| self.public_paths.get(&definition)) else {
            return;
        };
        if is_hidden(&block.attrs) {
            return;
        }

        let endings = match &block.trait_ {
            Some((_, name, _)) => {
                Vec::from_iter(self.format_path(module, name).map(|name| format!(": {name}")))
            }
            None => block.items.iter().filter_map(format_member).collect(),
        };
        for path in paths {
            self.lines.extend(endings.iter().map(|ending| format!("{path}{ending}")));
        }
    }

    /// The last name of a path with its type arguments, such as `From<u8>`; `None` if users cannot see one of these names.
    fn format_path(&self, module: &[String], path: &syn::Path) -> Option<String> {
        let definition = self.modules.resolve(module, &list_names(path));
        if definition.is_some_and(|definition| !self.public_paths.contains_key(&definition)) {
            return None;
        }

        let last = path.segments.last()?;
        let mut types = Vec::new();
        if let PathArguments::AngleBracketed(arguments) = &last.arguments {
            for argument in &arguments.args {
                if let GenericArgument::Type(argument) = argument {
                    types.push(self.format_type(module, argument)?);
                }
            }
        }

        Some(if types.is_empty() {
            last.ident.to_string()
        } else {
            format!("{}<{}>", last.ident, types.join(", "))
        })
    }

    fn format_type(&self, module: &[String], argument: &Type) -> Option<String> {
        match argument {
            Type::Path(named) => self.format_path(module, &named.path),
            Type::Reference(reference) => Some(format!("&{}", self.format_type(module, &reference.elem)?)),
            _ => Some("_".to_owned()),
        }
    }
}

/// `::name` of a public method or associated constant.
fn format_member(item: &ImplItem) -> Option<String> {
    match item {
        ImplItem::Fn(it) if is_public(&it.vis, &it.attrs) => Some(format!("::{}", it.sig.ident)),
        ImplItem::Const(it) if is_public(&it.vis, &it.attrs) => Some(format!("::{}", it.ident)),
        _ => None,
    }
}

fn list_names(path: &syn::Path) -> ItemPath {
    path.segments.iter().map(|segment| segment.ident.to_string()).collect()
}

fn is_public(visibility: &Visibility, attributes: &[Attribute]) -> bool {
    matches!(visibility, Visibility::Public(_)) && !is_hidden(attributes)
}

/// In a module of another crate, rustdoc shows a re-export although it is hidden. There, only the definition can hide an item.
fn is_public_reexport(module: &[String], declaration: &ItemUse) -> bool {
    let is_internal = module.first().is_some_and(|name| name.starts_with(INTERNAL));
    is_public(&declaration.vis, if is_internal { &[] } else { &declaration.attrs })
}

fn is_hidden(attributes: &[Attribute]) -> bool {
    has_attribute(attributes, "doc", "hidden") || has_attribute(attributes, "cfg", "test")
}

/** Orders a class's members by use: constructors and factories, the methods that its example calls, then the rest. */
import { Comment, Converter, ReflectionGroup, ReflectionKind } from 'typedoc';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */

export const CREATE = 'Create';
export const MAIN = 'Main methods';
/** A listener priority that runs after TypeDoc has created its groups. */
const AFTER_GROUPS = -1000;

/** @param {import('typedoc').Application} app */
export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_END, ({ project }) => order(project), AFTER_GROUPS);
}

/** @param {import('typedoc').ProjectReflection} project */
function order(project) {
  const modules = project.children ?? [];
  const inner = new Set(modules.flatMap(({ groups = [] }) => groups.find(isInner)?.children ?? []));
  for (const index of [project, ...modules]) {
    index.groups = index.groups?.filter((group) => !isInner(group)) ?? [];
    for (const names of [index.childrenIncludingDocuments, ...index.groups.map(({ children }) => children)])
      names?.sort((a, b) => a.name.localeCompare(b.name, 'en'));
  }
  for (const declaration of modules.flatMap(({ children = [] }) => children)) {
    if (isClassLike(declaration)) regroup(declaration);
    hideInnerBases(declaration, inner);
  }
}

/** @param {ReflectionGroup} group */
function isInner({ title }) {
  return title === 'Inner';
}

/** @param {Declaration} declaration @param {ReadonlySet<unknown>} inner */
function hideInnerBases(declaration, inner) {
  const bases = declaration.typeHierarchy;
  if (bases?.next === undefined || bases.isTarget) return;
  bases.types = bases.types.filter((type) => {
    if (type.type !== 'reference') return true;
    return type.reflection === undefined ? type.package === 'typescript' : !inner.has(type.reflection);
  });
  if (bases.types.length > 0) return;
  if (bases.next.next === undefined) delete declaration.typeHierarchy;
  else declaration.typeHierarchy = bases.next;
}

/** @param {Declaration} owner */
function regroup(owner) {
  const members = owner.children?.filter((declaration) => !declaration.isDeprecated()) ?? [];
  const creators = members.filter(
    (declaration) =>
      declaration.kindOf(ReflectionKind.Constructor) || (declaration.flags.isStatic && resultOf(declaration) === owner),
  );
  const example = Comment.combineDisplayParts(owner.comment?.summary.filter(isExample));
  const positionOf = (/** @type {Declaration} */ { name }) => example.indexOf(`.${name}(`);
  // A call without arguments, such as `ready()` or `close()`, is seldom what the class is for.
  const rankOf = (/** @type {Declaration} */ { name }) => Number(example.includes(`.${name}()`));
  const main = members
    .filter(
      (declaration) =>
        declaration.kindOf(ReflectionKind.Method) && !creators.includes(declaration) && positionOf(declaration) !== -1,
    )
    .sort((a, b) => rankOf(a) - rankOf(b) || positionOf(a) - positionOf(b));
  /** @type {Set<unknown>} */
  const moved = new Set([...creators, ...main]);
  const rest = owner.groups ?? [];
  for (const group of rest) group.children = group.children.filter((declaration) => !moved.has(declaration));
  owner.groups = [
    Object.assign(new ReflectionGroup(CREATE, owner), { children: creators }),
    Object.assign(new ReflectionGroup(MAIN, owner), { children: main }),
    ...rest,
  ].filter(({ children }) => children.length > 0);
}

/** TypeDoc reports a class that is exported only as a type as an interface. @param {Declaration} declaration */
export function isClassLike(declaration) {
  if (declaration.kindOf(ReflectionKind.Class)) return true;
  const isPlain =
    declaration.kindOf(ReflectionKind.Interface) && !declaration.signatures && !declaration.indexSignatures;
  return isPlain && declaration.getChildrenByKind(ReflectionKind.Method).length > 0;
}

/** @param {import('typedoc').CommentDisplayPart} part */
export function isExample({ kind, text }) {
  return kind === 'code' && text.includes('```ts');
}

/** The class or interface that a function returns or resolves to. @param {Declaration} declaration */
export function resultOf(declaration) {
  const type = declaration.signatures?.[0]?.type;
  const result = type?.type === 'reference' && type.name === 'Promise' ? type.typeArguments?.[0] : type;
  return result?.type === 'reference' ? result.reflection : undefined;
}

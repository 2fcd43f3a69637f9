/** Groups the services of a server, and the types that they use, into `.proto` file descriptors for gRPC reflection. */
import {
  declaredIn,
  editionOf,
  isMessage,
  isService,
  isWrapper,
  nameOf,
  topLevelOf,
  wellKnownName,
  type ProtoDeclaration,
  type ServiceMethod,
} from '../reflected.ts';
import { describeAll, describeService, isExtension, ownFields, type Syntax } from './declarations.ts';
import { symbolsOf, type Descriptor } from './format.ts';

const EDITION_2023 = 1000;

/** A top-level declaration in the dependency graph. */
interface DeclarationNode {
  readonly declared: ProtoDeclaration;
  /** The full names of the declarations that this one references. */
  readonly uses: readonly string[];
}

type Graph = ReadonlyMap<string, ReadonlySet<string>>;

/**
 * Builds the file descriptors for exactly these methods and the types that they use. Each file follows its imports.
 *
 * @param fixed - predefined files, which are included in the result and imported for the symbols that they declare
 */
export function describeFiles(methods: readonly ServiceMethod[], fixed: readonly Descriptor[]): Descriptor[] {
  const fileByName = new Map(fixed.flatMap((file) => symbolsOf(file).map(({ symbol }) => [symbol, file.name])));
  const nodes = collectDeclarations(methods, fileByName);
  for (const [name, fileName] of assignFiles(nodes)) fileByName.set(name, fileName);
  const imports = importsOf(nodes, (name) => fileByName.get(name));
  const order = [...fixed.map(({ name }) => name), ...findComponents(imports).flat()];
  const described = order.slice(fixed.length).map((name): Descriptor => {
    const all = [...nodes].flatMap(([key, { declared }]) => (fileByName.get(key) === name ? declared : []));
    const syntax = syntaxOf(all[0]!);
    const { nestedType: messageType, ...others } = describeAll(all, syntax);
    return {
      name,
      package: nameOf(all[0]!.parent!) || undefined,
      dependency: order.filter((other) => imports.get(name)!.has(other)).reverse(),
      messageType,
      ...others,
      service: all.filter(isService).map((service) => describeService(service.name, methodsOf(service, methods))),
      syntax,
      edition: syntax === 'editions' ? EDITION_2023 : undefined,
    };
  });
  return [...fixed, ...described];
}

/**
 * Assigns each declaration to a synthetic file, because `protobufjs` knows at most a local path for the real one. Each
 * package becomes one file, such as `shop.proto`. Imports must be acyclic, so mutually dependent packages get one file
 * per declaration.
 */
function assignFiles(nodes: ReadonlyMap<string, DeclarationNode>): Map<string, string> {
  const fileByName = new Map(
    [...nodes].map(([name, { declared }]) => [name, wellKnownFile(declared) ?? packageFile(declared)]),
  );
  const cycles = findComponents(importsOf(nodes, (name) => fileByName.get(name))).filter(({ length }) => length > 1);
  const split = new Set(cycles.flat());
  for (const component of findComponents(importsOf(nodes, (name) => name))) {
    for (const name of component)
      if (split.has(fileByName.get(name)!)) fileByName.set(name, `${component[0]!.replaceAll('.', '/')}.proto`);
  }
  return fileByName;
}

/** Maps each file to the files that it imports. */
function importsOf(nodes: ReadonlyMap<string, DeclarationNode>, fileOf: (name: string) => string | undefined): Graph {
  const imports = new Map<string, Set<string>>();
  for (const [name, { uses }] of nodes) {
    const fileName = fileOf(name)!;
    const used = imports.getOrInsert(fileName, new Set());
    for (const other of uses.map(fileOf)) if (other !== undefined && other !== fileName) used.add(other);
  }
  return imports;
}

/** Collects the declarations that the methods depend on. If two roots declare the same name, the first wins. */
function collectDeclarations(
  methods: readonly ServiceMethod[],
  predefined: ReadonlyMap<string, unknown>,
): Map<string, DeclarationNode> {
  const nodes = new Map<string, DeclarationNode>();
  const reachable = new Set(methods.map(({ parent }) => parent!));
  for (const declared of reachable) {
    if (nodes.has(nameOf(declared)) || predefined.has(nameOf(declared))) continue;
    const inside = [declared, ...declaredIn(declared)];
    const used = (isService(declared) ? methodsOf(declared, methods).flatMap(typesOf) : inside.flatMap(usedBy)).map(
      topLevelOf,
    );
    const extensions = inside
      .filter(isMessage)
      .flatMap(({ fieldsArray }) => fieldsArray.flatMap((field) => field.declaringField ?? []));
    for (const other of [...used, ...extensions.map(topLevelOf)]) reachable.add(other);
    nodes.set(nameOf(declared), { declared, uses: [...new Set(used.map(nameOf))] });
  }
  return nodes;
}

function methodsOf({ fullName }: ProtoDeclaration, methods: readonly ServiceMethod[]): ServiceMethod[] {
  const serviceMethods = methods.filter(({ parent }) => parent!.fullName === fullName);
  return serviceMethods.filter((method, i) => serviceMethods.findIndex(({ name }) => name === method.name) === i);
}

function typesOf(method: ServiceMethod): ProtoDeclaration[] {
  const { resolvedRequestType, resolvedResponseType } = method.resolve();
  return [resolvedRequestType, resolvedResponseType];
}

function usedBy(declared: ProtoDeclaration): ProtoDeclaration[] {
  if (isMessage(declared)) return ownFields(declared).flatMap(({ resolvedType }) => resolvedType ?? []);
  if (!isExtension(declared)) return [];
  declared.resolve();
  return [declared.extensionField!.parent!, declared.resolvedType ?? []].flat();
}

/** Finds the strongly connected components with Tarjan's algorithm, dependencies first. */
function findComponents(nodes: Graph): string[][] {
  const [components, stack] = [[] as string[][], [] as string[]];
  /** The lowest stack index that each node can reach; `Infinity` once the node has left the stack. */
  const lowLinks = new Map<string, number>();
  const visit = (name: string): number => {
    if (lowLinks.has(name) || !nodes.has(name)) return lowLinks.get(name) ?? Infinity;
    const index = stack.push(name) - 1;
    lowLinks.set(name, index);
    lowLinks.set(name, Math.min(index, ...[...nodes.get(name)!].map(visit)));
    if (lowLinks.get(name) === index) {
      components.push(stack.splice(index).sort());
      for (const member of components.at(-1)!) lowLinks.set(member, Infinity);
    }
    return lowLinks.get(name)!;
  };
  for (const name of nodes.keys()) visit(name);
  return components;
}

/** The file name for a declaration's package. It includes the syntax, because a file can have only one. */
function packageFile(declared: ProtoDeclaration): string {
  const [path, syntax] = [nameOf(declared.parent!).replaceAll('.', '/') || 'no-package', syntaxOf(declared)];
  return syntax === 'proto3' ? `${path}.proto` : `${path}-${syntax}.proto`;
}

/** The standard file of a well-known type. Clients have these files built in, and identify them by name. */
function wellKnownFile(declared: ProtoDeclaration): string | undefined {
  const name = wellKnownName(declared);
  if (isWrapper(name)) return 'google/protobuf/wrappers.proto';
  if (/^(Struct|(List|Null)?Value)$/.test(name)) return 'google/protobuf/struct.proto';
  if (name === 'FieldMask') return 'google/protobuf/field_mask.proto';
  return /^(Any|Duration|Empty|Timestamp)$/.test(name) ? `google/protobuf/${name.toLowerCase()}.proto` : undefined;
}

function syntaxOf(declared: ProtoDeclaration): Syntax {
  const edition = editionOf(declared);
  return edition === 'proto2' || edition === 'proto3' ? edition : 'editions';
}

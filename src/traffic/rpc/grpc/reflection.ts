/**
 * The gRPC server reflection service, through which tools such as grpcurl discover a server's services and message
 * types.
 */
import { PROTOBUF_TYPE } from '../codecs.ts';
import { defineService, method, type } from '../contract.ts';
import { describeFiles } from '../protobuf/descriptors/files.ts';
import { fileDescriptorCodec, symbolsOf, type Descriptor } from '../protobuf/descriptors/format.ts';
import { messageCodec } from '../protobuf/messages.ts';
import { implement, type Implementation, type Route } from '../routes.ts';
import { errorDetailsFiles, healthFile, reflectionFields, reflectionFile } from './standard-files.ts';

const PACKAGES = ['grpc.reflection.v1', 'grpc.reflection.v1alpha'];

/** The gRPC status codes for a failed reflection request. The stream stays open afterwards. */
const [INVALID_ARGUMENT, NOT_FOUND] = [3, 5];

interface ReflectionRequest {
  readonly host?: string;
  readonly fileByFilename?: string;
  readonly fileContainingSymbol?: string;
  readonly fileContainingExtension?: { readonly containingType?: string; readonly extensionNumber?: number };
  readonly allExtensionNumbersOfType?: string;
  readonly listServices?: string;
}

/** Both versions of gRPC's server reflection, for the methods that have a `.proto` file, for health and for itself. */
export function reflectionServices(routes: ReadonlyMap<string, Route>): Implementation[] {
  const codecs = {
    input: messageCodec(reflectionFields('ServerReflectionRequest')),
    output: messageCodec(reflectionFields('ServerReflectionResponse')),
  };
  const codec = { type: PROTOBUF_TYPE, of: () => codecs };
  const methods = {
    ServerReflectionInfo: method({ input: type<ReflectionRequest>(), output: type<object>(), stream: 'both' }),
  };
  let catalog: Catalog | undefined; // built lazily: most servers get no reflection requests
  async function* ServerReflectionInfo(requests: AsyncIterable<ReflectionRequest>): AsyncGenerator<object> {
    const sent = new Set<Descriptor>();
    for await (const request of requests) {
      catalog ??= new Catalog(routes);
      yield { validHost: request.host, originalRequest: request, ...catalog.answer(request, sent) };
    }
  }
  return PACKAGES.map((scope) =>
    implement({ ...defineService(`${scope}.ServerReflection`, methods), codec }, { ServerReflectionInfo }),
  );
}

/** An index of the file descriptors of a server's services. */
class Catalog {
  readonly #files: ReadonlyMap<string, Descriptor>;
  /** For each fully qualified name, its descriptor (`part`) and the file that declares it. */
  readonly #symbols = new Map<string, { readonly part: Descriptor; readonly file: Descriptor }>();

  constructor(routes: ReadonlyMap<string, Route>) {
    const methods = [...routes.values()].flatMap(({ codecs }) => codecs.get(PROTOBUF_TYPE)?.declared ?? []);
    const files = describeFiles(methods, [healthFile(), ...PACKAGES.map(reflectionFile), ...errorDetailsFiles()]);
    this.#files = new Map(files.map((file) => [file.name, file]));
    for (const file of files) for (const { symbol, part } of symbolsOf(file)) this.#symbols.set(symbol, { part, file });
  }

  /**
   * Builds the response to one reflection request.
   *
   * @param sent - the files already sent on this stream
   */
  answer(request: ReflectionRequest, sent: Set<Descriptor>): object {
    const { fileByFilename: name, fileContainingSymbol: symbol, fileContainingExtension: extension } = request;
    const { allExtensionNumbersOfType: extended } = request;
    if (name !== undefined) return this.#withImports(this.#files.get(name), sent) ?? notFound('file', name);
    if (symbol !== undefined)
      return this.#withImports(this.#symbols.get(symbol)?.file, sent) ?? notFound('symbol', symbol);
    if (extension !== undefined) {
      const { containingType = '', extensionNumber = 0 } = extension;
      const file = this.#extensionsOf(containingType).get(extensionNumber);
      return this.#withImports(file, sent) ?? notFound(`extension ${extensionNumber} of`, containingType);
    }
    if (extended !== undefined) {
      if (!this.#symbols.has(extended)) return notFound('type', extended);
      const extensionNumber = [...this.#extensionsOf(extended).keys()];
      return { allExtensionNumbersResponse: { baseTypeName: extended, extensionNumber } };
    }
    if (request.listServices !== undefined) return { listServicesResponse: { service: this.#services() } };
    return {
      errorResponse: { errorCode: INVALID_ARGUMENT, errorMessage: 'the reflection request is empty or not supported' },
    };
  }

  #services(): { name: string }[] {
    return [...this.#symbols].filter(([, { part }]) => 'method' in part).map(([name]) => ({ name }));
  }

  /** Maps each extension number of a type to the file that declares it. */
  #extensionsOf(name: string): Map<number, Descriptor> {
    const extensions = [...this.#symbols.values()].filter(({ part }) => part['extendee'] === `.${name}`);
    return new Map(extensions.map(({ part, file }) => [part['number'] as number, file]));
  }

  /**
   * Builds a response with a file and its transitive imports that have not been sent yet. Each file precedes its
   * imports.
   */
  #withImports(file: Descriptor | undefined, sent: Set<Descriptor>): object | undefined {
    if (file === undefined) return undefined;
    const needed = new Set([file]);
    for (const descriptor of needed) {
      sent.add(descriptor);
      for (const name of descriptor.dependency ?? [])
        if (!sent.has(this.#files.get(name)!)) needed.add(this.#files.get(name)!);
    }
    const ordered = [...this.#files.values()].filter((descriptor) => needed.has(descriptor)).reverse();
    return {
      fileDescriptorResponse: {
        fileDescriptorProto: ordered.map((descriptor) => fileDescriptorCodec.encode(descriptor)),
      },
    };
  }
}

function notFound(kind: string, name: string): object {
  return { errorResponse: { errorCode: NOT_FOUND, errorMessage: `the server has no ${kind} ${name.slice(0, 128)}` } };
}

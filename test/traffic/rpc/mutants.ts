import type { Mutant } from '../../mutants.js';

/** Bugs by the test file that must find them: name, file in `src/traffic/rpc`, passage, and what replaces it. */
const bugs: Readonly<Record<string, readonly (readonly [string, string, string, string])[]>> = {
  'rare-cases': [
    [
      'callers on two nodes share an idempotency key',
      'middleware/idempotency.ts',
      '`${from} ${metadata',
      '`${metadata',
    ],
    [
      'a call gets metadata of the call before that it has left out',
      'metadata.ts',
      'return at === lastEntries.length',
      'return at > 0 || lastEntries.length === 0',
    ],
    ['global metadata replaces that of the call', 'metadata.ts', 'to[name] ??= value', 'to[name] = value'],
    ['a path with a third part is a call', 'http/serving.ts', 'more !== undefined || ', ''],
    [
      'a server that leaves twice comes back at the first time',
      'servers.ts',
      'this.#leaving.get(id)?.();\n    this.#balancer.setAvailable(id, false)',
      'this.#balancer.setAvailable(id, false)',
    ],
    ['a gateway that ran out of time is no RPC server', 'http/wire.ts', "  504: 'unavailable',\n", ''],
    [
      'an empty line with a carriage return breaks a stream',
      'http/lines.ts',
      ' || (line.length === 1 && line[0] === 13)',
      '',
    ],
  ],
  'promises/gateways': [
    ['a gateway can say that a call had no effect', 'http/wire.ts', 'status !== 502 && status !== 504', 'true'],
    ['an error after a redirect had no effect', 'http/wire.ts', 'isSure && !redirected', 'isSure'],
    ['a body that is gone is null', 'http/bodies.ts', 'gathered.length === 0 && lengthOf(request) > 0', 'false'],
    ['a server is asked before its time', 'attempts.ts', 'onNoneLeft, leastPauseMs }', 'onNoneLeft }'],
  ],
  'promises/values': [
    ['Protobuf cuts fractions off', 'protobuf/scalars.ts', 'Number.isInteger(value) && ', ''],
    ['Protobuf drops one field of a oneof', 'protobuf/write.ts', 'choices++ > 0', 'false'],
  ],
  'protobuf/read': [
    ['a 64-bit integer is rounded', 'protobuf/read.ts', 'Number.isSafeInteger(number)', 'true'],
    ['both fields of a oneof arrive', 'protobuf/read.ts', 'if (values[rival] !== undefined)', 'if (false)'],
    ['a text that is not UTF-8 is mended', 'protobuf/wire-reader.ts', 'fatal: true', 'fatal: false'],
  ],
  'protobuf/write': [
    ['a Struct loses its key "fields"', 'protobuf/plain-values.ts', 'if (!isObject(fields)) return true;', ''],
    ['a new enum value in a list is read as the first', 'protobuf/write.ts', 'if (item !== undefined) list', 'list'],
  ],
  'protobuf/json': [
    ['ProtoJSON takes 30 February', 'protobuf/json/texts.ts', 'return exists ?', 'return true ?'],
    ['ProtoJSON takes a field by both names', 'protobuf/json/from-json.ts', 'field.name in values', 'false'],
  ],
  'protobuf/service': [
    ['a name of two services gives no warning', 'protobuf/codec.ts', 'services.length > 1', 'false'],
  ],
  repeating: [
    [
      'a call that is not idempotent is hedged',
      'attempts.ts',
      'hedgeMs !== undefined && call.idempotent &&',
      'hedgeMs !== undefined &&',
    ],
    ['what may have happened is sent again', '../http/failed-calls.ts', " && (idempotent || outcome === 'failed')", ''],
    ['a stream that has begun is sent again', 'attempts.ts', '!this.#call.isTaken && ', ''],
    [
      'a call that a handler saw is repeated without limit',
      'attempts.ts',
      "error.outcome === 'failed' && meaningOf",
      'meaningOf',
    ],
    [
      'a refusal counts against the server',
      '../http/failed-calls.ts',
      "meaningOf(error).fault !== 'server'",
      "meaningOf(error).fault === 'caller'",
    ],
    ['a retry may go to the server that failed', 'attempts.ts', '        nodes.note(this.#lease.node);\n', ''],
    ['rounds of all servers have no pause', 'attempts.ts', 'backoffMs: 10,', 'backoffMs: 0,'],
  ],
  'what-the-caller-got': [
    [
      'a reply that was dropped counts as sent',
      'endpoint.ts',
      'if (reason === null) return null;',
      "if (reason !== 'cancelled') return null;",
    ],
    ['a call that was given up counts as answered', 'endpoint.ts', 'throw context.givenUp();', 'return null;'],
    [
      'the log does not wait for the reply',
      'call-context.ts',
      'if (this.#isOver) return false;',
      'if (!this.#isOver) return false;',
    ],
    ['the code is lost at the second service', 'errors.ts', 'isPassedOn ? inner : error.code', 'error.code'],
    ['a logged error is a warning, too', 'call-context.ts', '    this.isLogged ||= isLog;\n', ''],
  ],
  idempotency: [
    [
      'a call that has failed keeps its key as if it were under way',
      'middleware/idempotency.ts',
      'kept.isOver = true;\n',
      '\n',
    ],
    [
      'one key serves all methods',
      'middleware/idempotency.ts',
      '[context.service, context.method, ownedKey',
      '[context.service, ownedKey',
    ],
    [
      'one key serves all services',
      'middleware/idempotency.ts',
      '[context.service, context.method, ownedKey',
      '[context.method, ownedKey',
    ],
    ['what may have happened runs again', 'middleware/idempotency.ts', "told.outcome === 'failed' && ", ''],
  ],
  'closing-notice': [
    [
      'callers that are still there are forgotten',
      'server.ts',
      'if (!connected.has(id)) callers',
      'if (connected.has(id)) callers',
    ],
  ],
  guards: [
    [
      'a signal that is read late never aborts',
      'call-context.ts',
      '    if (signal.aborted) controller.abort(signal.reason);\n',
      '',
    ],
    [
      'a second server takes over a transport',
      'endpoint.ts',
      'this.#server !== null && !this.#server.isClosed',
      'this.#server?.isClosed === null',
    ],
    [
      'a client that closes stops the server of its transport',
      'endpoint.ts',
      ' || this.#server !== null) return;',
      ') return;',
    ],
    ['items of streams are not checked', 'contract.ts', 'isUnchecked(schema) ? item :', 'schema ? item :'],
    [
      'authentication that answers later lets everybody in',
      'middleware/authentication.ts',
      '(later) => begin(later,',
      "(later) => begin(later ?? 'anybody',",
    ],
  ],
  status: [
    ['a status that another server passes on still says failed', 'status.ts', " && own.get('method') === path", ''],
    ['details of another status are believed', 'grpc/fields.ts', 'status?.code !== code', 'status === undefined'],
    ['a length with its highest bit set is negative', 'envelopes.ts', 'prefix[1]! * 2 ** 24', '(prefix[1]! << 24)'],
  ],
  'grpc/client-answers': [
    ['the codecs of a gRPC client come before that of the service', 'codecs.ts', '[own, ...given]', '[...given, own]'],
    [
      'an answer without a status has succeeded',
      'grpc/client-stream.ts',
      'this.#end(errorOfEnd(this.#stream!, this.#request.connection, undefined))',
      'this.#end(undefined)',
    ],
    ['a status before a message ends the call', 'grpc/client-stream.ts', ' && !stream.readableDidRead', ''],
    [
      'an OK counts beside an HTTP error',
      'grpc/no-status.ts',
      'if (status !== 200) {',
      "if (status !== 200 && fields['grpc-status'] !== '0') {",
    ],
    [
      'a proxy or a reset can say that a call had no effect',
      'grpc/no-status.ts',
      "new RequestError(code, message, { outcome: 'unknown' })",
      'new RequestError(code, message)',
    ],
    [
      'a second message of an answer is dropped',
      'grpc/client-stream.ts',
      ' && (await answer.next()) === undefined',
      '',
    ],
    [
      'an answer that cannot be read had no effect',
      'grpc/client-stream.ts',
      '(error: unknown) => this.#cancel(afterEffect(error))',
      '(error: unknown) => this.#cancel(error)',
    ],
    [
      'a cancelled stream is ended before it is reset',
      'grpc/client-stream.ts',
      '    if (this.#reset !== undefined) return this.#reset.abort();\n',
      '',
    ],
    [
      'items that were not read are lost with the connection',
      'grpc/messages.ts',
      'this.#stream.readableLength > 0 && this',
      'false && this',
    ],
    [
      'a stream that gave items is sent again',
      'grpc/client-stream.ts',
      "if (call.stream !== 'none') call.isTaken = true;",
      '',
    ],
    [
      'a call that waited sends its whole time limit',
      'grpc/client-stream.ts',
      'this.deadline - clock.now()',
      'this.#request.attempt.leftMs',
    ],
  ],
  'grpc/client-connections.system': [
    [
      'each call connects to a failing server',
      'grpc/connections.ts',
      'this.#options.clock.now() >= failure.retryAt',
      'true',
    ],
  ],
  'grpc/client-connections': [
    [
      'the last stream of a GOAWAY counts as refused',
      'grpc/no-status.ts',
      'id! > goAway.lastStreamId',
      'id! >= goAway.lastStreamId',
    ],
    ['the code of a GOAWAY refuses all streams', 'grpc/no-status.ts', ' || goAway?.code === rstCode', ''],
    [
      'a call that was being answered can be refused',
      'grpc/client-stream.ts',
      'head === undefined ? refusalOf(stream, connection) : undefined',
      'refusalOf(stream, connection)',
    ],
    ['a call on a lost connection had no effect', 'grpc/no-status.ts', "{ outcome: 'unknown', cause }", '{ cause }'],
    [
      'a call that is cut by close had no effect',
      'grpc/client-stream.ts',
      'this.#stream === undefined ? reason : afterEffect(reason)',
      'reason',
    ],
    ['a repeated stream lacks its first items', 'grpc/outgoing-items.ts', 'else this.#kept.push(next);', ''],
    [
      'a call that waits for a stream may have had an effect',
      'grpc/connection.ts',
      'if (this.#running.size >= this.#maxStreams) break;',
      'if (!this.isReady) break;',
    ],
  ],
  'connect/unary': [
    ['a codec of the user loses its type to Connect', 'http/handler.ts', "if (ownTypes.has(type)) return 'own';", ''],
    ['an idempotent method is called by GET', 'http/connect/wire.ts', "=== 'NO_SIDE_EFFECTS'", '!== undefined'],
    ['a call of Connect that timed out says failed', 'incoming-call.ts', 'this.#hasBegun = true;', ''],
    ['a body in gzip may grow without a limit', 'http/bodies.ts', ')), maxBytes,', ')), Infinity,'],
  ],
  'connect/streams': [
    ['half a message of Connect is none', 'messages.ts', 'this.#framing.end(this.#add);', ''],
    [
      'a stream of Connect outlives its reader',
      'http/serving.ts',
      'clock, () => this.end(cancelled())',
      'clock, () => {}',
    ],
  ],
  'open-api': [
    [
      'an output is described as the client converts it',
      'http/open-api/document.ts',
      'jsonSchema.input(',
      'jsonSchema.output(',
    ],
    [
      'definitions with one name replace each other',
      'http/open-api/components.ts',
      '!this.#schemas.has(name) ||',
      'true ||',
    ],
  ],
  'grpc/backpressure': [
    ['a large message is read without room', 'messages.ts', ' || this.#needsRoom', ''],
    ['a slow reader counts as stalled', 'incoming-call.ts', 'sending.moved(this, SMALL_BYTES);', ''],
    ['one connection takes all room', 'budget.ts', '? HEAVY_LIMIT : 1', '? 1 : 1'],
  ],
  'grpc/server': [
    ['a stream that ends inside a message is whole', 'messages.ts', 'this.#framing.end(this.#add);', ''],
    ['gzip may grow without a limit', 'grpc/messages.ts', ', { maxOutputLength: maxBytes }', ''],
    ['a client is never held back', 'messages.ts', 'isBehind || ', ''],
    ['cancelled calls do not count', 'grpc/calls.ts', ' || this.#running >= this.#maxCalls', ''],
    ['a call that is cut at the close says failed', 'incoming-call.ts', 'this.#hasBegun = true;', ''],
    ['the health says SERVING during the close', 'grpc/health.ts', ' && this.#isOpen()', ''],
  ],
  attempts: [
    [
      'a further attempt loses the key of its call',
      'attempts.ts',
      '(balancer, key, rules)',
      '(balancer, undefined, rules)',
    ],
  ],
  'side-by-side': [
    ['a server closes when the first of its calls ends', 'server.ts', '--this.#running === 0', '--this.#running >= 0'],
  ],
  'grpc/end-to-end': [
    ['a client takes any certificate', 'grpc/connection.ts', 'rejectUnauthorized: true', 'rejectUnauthorized: false'],
  ],
};

/** Bugs that clients and servers of calls have had, or might. Each must be found by its suite. */
export const rpcMutants: readonly Mutant[] = Object.entries(bugs).flatMap(([suite, list]) =>
  list.map(([name, file, find, replace]) => ({
    name,
    suite: `test/traffic/rpc/${suite}.test.ts`,
    file: `traffic/rpc/${file}`,
    find,
    replace,
  })),
);

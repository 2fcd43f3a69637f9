/** The part that all nodes share: Maelstrom's protocol, a transport on top of it, and the mapping of errors. */
import { createInterface } from 'node:readline';
import { isQuorateError, isTemporary, reasonOf, type Transport } from 'quorate/core';
import { createTransport, type CustomTransport } from 'quorate/transport/custom';
import { CODES, MaelstromError, type Body, type Message } from './protocol.ts';

/** The node's place in the cluster, known once `init` has arrived. */
export interface Cluster {
  readonly transport: Transport;
  /** All nodes, including this one. They need no addresses, because Maelstrom routes by id. */
  readonly members: Record<string, null>;
}

/** One function for each type of request. It returns the fields of the reply, or throws. */
export type Handlers = Record<string, (request: Body) => object | Promise<object>>;

/** Serves requests until standard input ends. Calls `open` when `init` arrives. */
export function runNode(open: (cluster: Cluster) => Handlers | Promise<Handlers>): void {
  let transport: CustomTransport | undefined;
  let handlers: Handlers | undefined;

  async function answer(id: string, request: Body): Promise<object> {
    if (request.type === 'init') {
      transport = openTransport(id);
      const members = Object.fromEntries((request['node_ids'] as string[]).map((member) => [member, null]));
      handlers = await open({ transport, members });
      return {};
    }
    if (handlers === undefined) throw new MaelstromError(CODES.temporarilyUnavailable, 'the node awaits init');
    if (!Object.hasOwn(handlers, request.type))
      throw new MaelstromError(CODES.notSupported, `the node has no request ${request.type}`);
    return handlers[request.type]!(request);
  }

  function receive({ src, dest, body }: Message): void {
    if (body.type === 'packet') return void transport?.receive(Buffer.from(body['data'] as string, 'base64'));
    const reply = (fields: Body): void =>
      write({ src: dest, dest: src, body: { ...fields, in_reply_to: body['msg_id'] } });
    answer(dest, body).then(
      (fields) => reply({ ...fields, type: `${body.type}_ok` }),
      (error: unknown) => reply({ type: 'error', code: codeOf(error), text: reasonOf(error) }),
    );
  }

  createInterface({ input: process.stdin })
    .on('line', (line) => receive(JSON.parse(line) as Message))
    .on('close', () => process.exit());
}

function openTransport(id: string): CustomTransport {
  return createTransport({
    id,
    cluster: 'maelstrom',
    send: (packet, to) =>
      write({ src: id, dest: to.id, body: { type: 'packet', data: Buffer.from(packet).toString('base64') } }),
  });
}

function write(message: Message): void {
  process.stdout.write(`${JSON.stringify(message)}\n`);
}

/** Maps the outcome `failed` to a definite error, and everything else to an indefinite one. */
export function codeOf(error: unknown): number {
  if (error instanceof MaelstromError) return error.code;
  if (!isQuorateError(error)) return CODES.crash;
  if (error.outcome === 'failed') return isTemporary(error) ? CODES.temporarilyUnavailable : CODES.abort;
  return error.code === 'timeout' ? CODES.timeout : CODES.crash;
}

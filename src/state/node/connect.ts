import { checkOptionKeys, checkOptions, checkRecord, pickOptions, type NodeId } from '../../core/index.js';
import { openTcpTransport } from '../../transport/tcp.js';
import { CLIENT_KEYS, openClient, type ClientSettings, type StateClient } from '../client.js';
import type { AnyState } from '../define.js';
import { CLUSTER, CONNECT_KEYS, TRANSPORT_KEYS, type ConnectionOptions } from './connection.js';

/** Options of {@link connect}. */
export interface ConnectOptions<State extends AnyState = AnyState> extends ClientSettings<State>, ConnectionOptions {
  /** Where members are reached, by id, as `host:port`. Some are enough: the client learns of the others. */
  readonly members: Readonly<Record<NodeId, string>>;
}

/**
 * Connects a client over TCP with the members that replicate a state. Resolves at once: the first call finds the leader.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unknown-option` for a near miss of `secret` or `tls`; other unknown options warn
 */
export async function connect<State extends AnyState>(options: ConnectOptions<State>): Promise<StateClient<State>> {
  checkOptionKeys('connect', checkOptions('options', options), `${CONNECT_KEYS} state`);
  const { members, cluster = CLUSTER } = options;
  const ids = checkRecord('members', members, "a record of addresses by id, such as { a: '10.0.0.1:4100' }");
  const id = `client-${crypto.randomUUID()}`;
  const connection = pickOptions(options, TRANSPORT_KEYS);
  const transport = await openTcpTransport({ ...connection, id, cluster, listen: null, addresses: members });
  try {
    const settings = { ...pickOptions(options, CLIENT_KEYS), state: options.state };
    const client = openClient({ ...settings, transport, members: ids.map(([member]) => member) });
    const close = async (): Promise<void> => {
      await client.close();
      await transport.close();
    };
    const { state } = client;
    const [status, ask, withSettings] = [client.status.bind(client), client.ask.bind(client), client.with.bind(client)];
    return { state, with: withSettings, ask, status, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await transport.close();
    throw error;
  }
}

// Settings that have keys for other uses are passed as options.
import { openTcpTransport } from 'quorate/transport/tcp';
import { openWebSocketTransport } from 'quorate/transport/websocket/node';
import { done } from '../../../program-support/tools.js';

const settings = {
  ssl: false,
  ttlSeconds: 60,
  tlsTerminator: 'nginx',
  cookieSecret: 'crumbs',
  secrets: {},
  log: 'info',
};
for (const open of [openTcpTransport, openWebSocketTransport]) {
  const transport = await open({ ...settings, id: 'a', cluster: 'library', listen: { host: '127.0.0.1', port: 0 } });
  await transport.close();
}
done();

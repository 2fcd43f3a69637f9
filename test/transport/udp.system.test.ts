import { transportSuite } from './transport-suite.ts';
import { open, openNode, reset } from './udp-setup.ts';

transportSuite('udp', {
  async open(id) {
    const transport = await openNode(id);
    for (const other of open) {
      other.setAddress(id, transport.address);
      transport.setAddress(other.id, other.address);
    }
    return transport;
  },
  async settle() {},
  reset,
});

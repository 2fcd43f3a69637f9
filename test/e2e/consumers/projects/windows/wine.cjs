// Under Wine 8, `setKeepAlive` before the connection makes even plain `node:net` fail.
require('node:net').Socket.prototype.setKeepAlive = function () {
  return this;
};

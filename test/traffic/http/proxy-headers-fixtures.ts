export const OK = 'HTTP/1.1 200 OK\r\n';

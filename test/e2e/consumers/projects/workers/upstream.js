// Answers every fetch of the Worker. The path /N takes N milliseconds.
export default {
  async fetch(request) {
    const { hostname, pathname } = new URL(request.url);
    if (hostname === 'down.test') return new Response('down', { status: 503 });
    await scheduler.wait(Number(pathname.slice(1)));
    return new Response('ok');
  },
};

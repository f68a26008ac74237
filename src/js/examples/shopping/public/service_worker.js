// Serves the files that main.ts has cached whenever the network fails.
self.addEventListener("activate", (event) =>
  event.waitUntil(self.clients.claim()),
);

self.addEventListener("fetch", (event) => {
  const cached = async () =>
    (await caches.match(event.request, { ignoreVary: true })) ??
    Response.error();
  event.respondWith(fetch(event.request).catch(cached));
});

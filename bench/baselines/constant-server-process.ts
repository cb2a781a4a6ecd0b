import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { loadUws } from '../../actors/api/server/uws-package.ts';
import type { Uws, UwsResponse } from '../../actors/api/server/uws-server.ts';
import type { ConstantAnswer, Serving } from './constant-server.ts';

/**
 * A bare server that reads each request completely, ignores its contents, and sends the fixed response for its path. It
 * uses uWebSockets.js, or Carillon's fallback if there is no compatible binary.
 */
process.once('disconnect', () => process.exit(0));
process.once('message', (answers: readonly ConstantAnswer[]) => {
  const loaded = loadUws();
  if (loaded.ok) serve(loaded.uws, answers);
  else serveByNode(answers);
});

function serve(uws: Uws, answers: readonly ConstantAnswer[]): void {
  const app = uws.App();
  for (const answer of answers) {
    app.any(answer.path, (response, request) => {
      let isAborted = false;
      response.onAborted(() => {
        isAborted = true;
      });
      if (request.getCaseSensitiveMethod() !== 'POST') return send(response, answer);
      response.onData((_chunk, isLast) => {
        if (isLast && !isAborted) send(response, answer);
      });
    });
  }
  app.listen('127.0.0.1', 0, uws.LIBUS_LISTEN_EXCLUSIVE_PORT, (socket) => {
    if (socket === false) throw new Error('the bare server could not listen on any port');
    report({ port: uws.us_socket_local_port(socket), software: 'uWebSockets.js' });
  });
}

function send(response: UwsResponse, { status, headers, body }: ConstantAnswer): void {
  response.cork(() => {
    response.writeStatus(status);
    for (const [name, value] of headers) response.writeHeader(name, value);
    response.end(body, false);
  });
}

function serveByNode(answers: readonly ConstantAnswer[]): void {
  const byPath = new Map(answers.map((answer) => [answer.path, answer]));
  const server = createServer((request, response) => {
    const answer = byPath.get((request.url ?? '').split('?')[0] ?? '');
    request.resume().once('end', () => {
      for (const [name, value] of answer?.headers ?? []) response.setHeader(name, value);
      response.statusCode = Number.parseInt(answer?.status ?? '404', 10);
      response.end(answer?.body);
    });
  });
  server.listen(0, '127.0.0.1', () => report({ port: (server.address() as AddressInfo).port, software: 'node:http' }));
}

const report = (serving: Serving): void => void process.send?.(serving);

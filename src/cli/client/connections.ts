import type { Dispatcher } from 'undici';
import request from 'undici/lib/api/api-request.js';
import Pool from 'undici/lib/dispatcher/pool.js';

/** The connections to one server. Loading all of undici would take longer than most commands. */
export class Connections extends Pool {
  send(options: Dispatcher.RequestOptions): Promise<Dispatcher.ResponseData> {
    return request.call(this, options);
  }
}

import { listOf, record, type Static, text } from '../../encoding/shapes.ts';

/** A destination for notifications. Jobs refer to it by its name, as `webhook:NAME` in `notify.to`. */
export const namedWebhook = record({
  name: text(),
  /** The URL, headers (`Name: value`) and body are templates, which can also contain secrets as `${secret.NAME}`. */
  url: text(),
  headers: listOf(text()),
  /** Empty for the default JSON. */
  body: text(),
  /**
   * Text that the response contains if the receiver has accepted the message. Empty if the HTTP status is sufficient.
   */
  accepted: text(),
});
export type NamedWebhook = Static<typeof namedWebhook>;

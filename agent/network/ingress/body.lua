-- SPDX-License-Identifier: Apache-2.0
--
-- Enforces txn.body, the most bytes of a request's body, where no Content-Length has told its size. Rules see
-- only the first buffer, so this extends the filter of once.lua, which every request with a body passes.
-- The pod gets at most the allowed bytes, and never the end of a body that is too large.
--
function once.http_headers(self, txn, message)
	if not message:is_resp() then
		self.bytes_left = txn:get_var("txn.body")
		if self.bytes_left then
			filter.register_data_filter(self, message.channel)
		end
	end
	return filter.CONTINUE
end

function once.http_payload(self, txn, message)
	local bytes = message:input()
	-- The input also has the trailers at the end, but only a copy tells the size without them.
	self.bytes_left = self.bytes_left - (bytes <= self.bytes_left and bytes or #(message:body() or ""))
	if self.bytes_left >= 0 then
		return bytes
	end
	if not txn:get_var("txn.answered") then
		txn:set_var("txn.answered", true)
		txn:done(txn:reply({
			status = 413,
			headers = { ["content-type"] = { "text/plain" }, connection = { "close" } },
			body = "413 request body too large\n",
		}))
	end
	return filter.ERROR
end

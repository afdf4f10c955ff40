/* SPDX-License-Identifier: Apache-2.0 */
/* Walks the segments of all loaded objects. A failure leaves pages resident, and is ignored. */
#include "base/os/code_pages.h"

#include <link.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* Segments that are not writable equal the file and can be dropped. */
static int release_object(struct dl_phdr_info *object, size_t size, void *data)
{
	uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);

	if (strchr(object->dlpi_name, '/') == NULL && object->dlpi_name[0] != '\0')
		return 0; /* The vDSO. "" is this program. */
	for (size_t i = 0; i < object->dlpi_phnum; i++) {
		const ElfW(Phdr) *p = &object->dlpi_phdr[i];
		uintptr_t begin = object->dlpi_addr + p->p_vaddr;

		if (p->p_type == PT_LOAD && (p->p_flags & PF_W) == 0)
			madvise((void *)(begin & ~(page - 1)), p->p_memsz + (begin & (page - 1)),
				MADV_DONTNEED);
	}
	return 0;
}

void code_pages_release(void)
{
	dl_iterate_phdr(release_object, NULL);
}

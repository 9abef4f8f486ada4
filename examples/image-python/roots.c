/* An extension of Python with one function: roots.cube(27) is 3.0. */
#include <Python.h>
#include <math.h>

static PyObject *cube(PyObject *module, PyObject *number)
{
	double value = PyFloat_AsDouble(number);
	return PyErr_Occurred() ? NULL : PyFloat_FromDouble(cbrt(value));
}

static PyMethodDef functions[] = {{"cube", cube, METH_O, "Returns the cube root."}, {NULL}};
static PyModuleDef roots = {PyModuleDef_HEAD_INIT, "roots", NULL, 0, functions};

PyMODINIT_FUNC PyInit_roots(void) { return PyModuleDef_Init(&roots); }
